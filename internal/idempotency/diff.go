package idempotency

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// Difference is one field in which a body differs from the one that its key was
// first used with.
type Difference struct {
	Field string `json:"field"`           // such as lines[0].quantity
	First any    `json:"first,omitempty"` // what the first request said; only of fields that may be shown
	Now   any    `json:"now,omitempty"`   // what this request says
}

// maxDifferences bounds the answer; who sees so many has sent another body.
const maxDifferences = 20

// diff lists the fields in which two bodies differ, in the order of their
// names. Both were sent under one credential, so the values are the caller's
// own; even so only those of the members in shown are repeated, because an
// error is logged more readily than a body.
func diff(first, now []byte, shown []string) []Difference {
	var a, b any
	if decodeNumbers(first, &a) != nil || decodeNumbers(now, &b) != nil {
		return nil
	}
	_, wasObject := a.(map[string]any)
	if _, isObject := b.(map[string]any); !wasObject || !isObject {
		return nil // there are no fields to name
	}
	d := differ{shown: shown}
	d.compare("", "", a, b)
	return d.found
}

// decodeNumbers reads JSON and keeps numbers as they are written.
func decodeNumbers(raw []byte, into *any) error {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	return dec.Decode(into)
}

type differ struct {
	shown []string
	found []Difference
}

// absent stands for a member that one side does not have.
type absent struct{}

func (d *differ) compare(path, member string, first, now any) {
	if len(d.found) >= maxDifferences {
		return
	}
	switch a := first.(type) {
	case map[string]any:
		b, ok := now.(map[string]any)
		if !ok {
			break
		}
		names := maps.Clone(a)
		maps.Copy(names, b)
		for _, name := range slices.Sorted(maps.Keys(names)) {
			sub := name
			if path != "" {
				sub = path + "." + name
			}
			d.compare(sub, name, valueOf(a, name), valueOf(b, name))
		}
		return
	case []any:
		b, ok := now.([]any)
		if !ok {
			break
		}
		for i := range max(len(a), len(b)) {
			d.compare(fmt.Sprintf("%s[%d]", path, i), member, at(a, i), at(b, i))
		}
		return
	}
	if first == now { // the scalars of JSON and absent are comparable
		return
	}
	d.report(path, member, first, now)
}

func (d *differ) report(path, member string, first, now any) {
	diff := Difference{Field: path}
	if slices.Contains(d.shown, member) {
		diff.First, diff.Now = scalar(first), scalar(now)
	}
	d.found = append(d.found, diff)
}

// scalar shows a value that is not a structure; a structure may hold members that are not shown.
func scalar(v any) any {
	switch v.(type) {
	case string, json.Number, bool:
		return v
	}
	return nil
}

func valueOf(m map[string]any, name string) any {
	if v, ok := m[name]; ok {
		return v
	}
	return absent{}
}

func at(list []any, i int) any {
	if i < len(list) {
		return list[i]
	}
	return absent{}
}
