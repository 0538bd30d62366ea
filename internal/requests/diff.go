package requests

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

const maxDifferences = 20

// Difference is a field in which a retry's body differs from the original request.
// The values are set only for Request.PublicFields, because clients tend to log errors.
type Difference struct {
	Field    string `json:"field"` // such as lines[0].quantity
	Original any    `json:"original,omitempty"`
	Current  any    `json:"current,omitempty"`
}

// diff returns the first fields, by name, in which two JSON objects differ.
func diff(original, current []byte, publicFields []string) []Difference {
	var a, b map[string]any
	if json.Unmarshal(original, &a) != nil || json.Unmarshal(current, &b) != nil {
		return nil
	}
	var found []Difference
	var compare func(path string, a, b any)
	compare = func(path string, a, b any) {
		inA, inB := children(a), children(b)
		if inA != nil && reflect.TypeOf(a) == reflect.TypeOf(b) {
			all := maps.Clone(inA)
			maps.Copy(all, inB)
			for _, step := range slices.Sorted(maps.Keys(all)) {
				compare(path+step, inA[step], inB[step])
			}
			return
		}
		if a == b || len(found) == maxDifferences {
			return
		}
		d := Difference{Field: path[1:]}
		name, _, _ := strings.Cut(path[strings.LastIndex(path, ".")+1:], "[")
		if inA == nil && inB == nil && slices.Contains(publicFields, name) {
			d.Original, d.Current = a, b
		}
		found = append(found, d)
	}
	compare("", a, b)
	return found
}

// children returns the contents of an object or array by path step (".name" or "[0]"), or nil for a scalar.
func children(value any) map[string]any {
	steps := map[string]any{}
	switch value := value.(type) {
	case map[string]any:
		for name, child := range value {
			steps["."+name] = child
		}
	case []any:
		for i, child := range value {
			steps[fmt.Sprintf("[%d]", i)] = child
		}
	default:
		return nil
	}
	return steps
}
