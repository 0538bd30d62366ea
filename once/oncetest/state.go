package oncetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// state is what a subtest has left behind. It maps a field, such as a column or a path in a JSON column, to its values
// as JSON, with times masked. The values are not tied to rows, because a fault may rightly reorder operations, and so
// change which row gets which invoice number or running balance.
type state map[string][]string

// These are prefixes of field names in a state. When a field differs, Env.advice uses its prefix to suggest an entry
// for IgnoreKinds or IgnoreTables.
const (
	resultPrefix   = "the result of "         // followed by a quoted kind, and then by a path in the result
	rowCountPrefix = "the number of rows in " // followed by a table
)

// state reads the test's own tables, the operations' results and the effects at every Server.
func (e *Env) state() state {
	e.t.Helper()
	s := state{}
	e.addTables(s)
	for _, op := range e.operations() {
		if op.Result != nil && !isFinishedRecord(op) && !slices.Contains(e.IgnoreKinds, op.Kind) {
			s.addDocument(resultPrefix+strconv.Quote(op.Kind), op.Result)
		}
	}
	for _, effect := range e.comparedEffects() {
		s.add("the provider's request", effect.Method+" "+effect.Path)
		s.addDocument("the provider's request body", []byte(effect.Body))
	}
	return s
}

// tablesSQL lists the tables other than the library's and those in $1.
const tablesSQL = `
	SELECT c.oid::regclass::text, relname
	FROM pg_class c
	JOIN pg_namespace n ON n.oid = relnamespace
	WHERE relkind IN ('r', 'p') AND NOT relispartition AND nspname !~ '^(pg_.*|information_schema|oncetest)$'
		AND relname !~ '^(operations|operation_events|once_.*)$' AND relname <> ALL (coalesce($1::text[], '{}'))`

func (e *Env) addTables(s state) {
	e.t.Helper()
	rows, _ := e.Pool.Query(e.t.Context(), tablesSQL, e.IgnoreTables)
	tables, err := pgx.CollectRows(rows, pgx.RowToStructByPos[struct{ Qualified, Name string }])
	e.must(err)
	for _, table := range tables {
		rows, _ := e.Pool.Query(e.t.Context(), `SELECT to_jsonb(t.*) FROM `+table.Qualified+` t`)
		records, err := pgx.CollectRows(rows, pgx.RowTo[map[string]json.RawMessage])
		e.must(err)
		s.add(rowCountPrefix+table.Qualified, json.Number(strconv.Itoa(len(records))))
		for _, record := range records {
			for column, value := range record {
				if !slices.Contains(e.IgnoreTables, table.Name+"."+column) {
					s.addDocument(table.Qualified+"."+column, value)
				}
			}
		}
	}
}

// addDocument adds the parts of a JSON document, or else all of it as text.
func (s state) addDocument(field string, document []byte) {
	var value any
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	if !json.Valid(document) || decoder.Decode(&value) != nil {
		value = string(document)
	}
	s.add(field, value)
}

var (
	// idKey matches a key of a JSON object that may be an ID.
	idKey = regexp.MustCompile(`\d|[[:alpha:]]{16}`)
	// dateOrTime matches an ISO 8601 date, a time of day, or both.
	dateOrTime = regexp.MustCompile(`[12]\d{3}-\d\d-\d\d([T ]` + timeOfDay + `)?|\b` + timeOfDay)
	longNumber = regexp.MustCompile(`\b\d{10,}(\.\d+)?\b`)
	// serverID matches an ID from a Server's default handler. These IDs are masked because they are numbered in order,
	// so repeating a harmless request changes all later ones.
	serverID = regexp.MustCompile(`\bobj_\d+`)
	// word matches a word, a number or an ID.
	word = regexp.MustCompile(`[\pL\pN_.+-]+`)
)

const timeOfDay = `\d\d?:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d(:?\d\d)?)?`

func (s state) add(field string, value any) {
	switch v := value.(type) {
	case map[string]any:
		s[field] = append(s[field], "{}")
		if v["JSON"] != nil && v["ID"] != nil && v["Status"] != nil {
			// This is an oncestripe.Object. Compare only its ID and status. The rest may differ after a fault, because
			// the object may then come from a list instead of from the request that created it.
			v = map[string]any{"ID": v["ID"], "Status": v["Status"]}
		}
		for key, element := range v {
			if idKey.MatchString(key) {
				key = "*"
			}
			s.add(field+"."+key, element)
		}
	case []any:
		s[field] = append(s[field], "[]")
		for _, element := range v {
			s.add(field+"[]", element)
		}
	case string:
		s[field] = append(s[field], `"`+maskTimes(serverID.ReplaceAllString(v, "obj_*"))+`"`)
	case nil:
		s[field] = append(s[field], "null")
	default:
		s[field] = append(s[field], maskTimes(fmt.Sprint(v)))
	}
}

// maskTimes replaces dates, times of day and Unix timestamps with "<time>". A number counts as a timestamp if it is
// within about a year of now.
//
// generatedMask is not enough for times, because it hides only what differs among the subtests without faults. Today's
// date is usually the same in all of those, but midnight may pass before a later subtest.
func maskTimes(text string) string {
	text = dateOrTime.ReplaceAllString(text, "<time>")
	return longNumber.ReplaceAllStringFunc(text, func(digits string) string {
		n, _ := strconv.ParseFloat(digits, 64)
		for _, perSecond := range []float64{1, 1e3, 1e6, 1e9} {
			if math.Abs(n/perSecond/float64(time.Now().Unix())-1) < 0.02 {
				return "<time>"
			}
		}
		return digits
	})
}

// differences returns the fields in which s differs from the first of samples, apart from generated values, and a
// description of each. samples come from runs without faults but with different clocks and sequences, so whatever
// varies among them is generated.
func (s state) differences(samples []state) (differing, descriptions []string) {
	fields := maps.Clone(s)
	maps.Copy(fields, samples[0])
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		mask := generatedMask(field, samples)
		got, want := tally(s[field], mask), tally(samples[0][field], mask)
		if !maps.Equal(got, want) {
			differing = append(differing, field)
			descriptions = append(descriptions,
				fmt.Sprintf("%s is %s, but %s without faults", field, list(got, want), list(want, got)))
		}
	}
	return differing, descriptions
}

// generatedMask returns a function that hides the generated parts of a field's value. A word counts as generated unless
// it occurs in the field equally often in every sample. Empty values, such as null and 0, are never hidden, so a
// missing ID still shows as a difference.
func generatedMask(field string, samples []state) func(string) string {
	keep := func(value string) string { return value }
	words := func(s state) map[string]int { return tally(word.FindAllString(strings.Join(s[field], " "), -1), keep) }
	stable, varies := words(samples[0]), false
	for _, sample := range samples[1:] {
		counts := words(sample)
		varies = varies || !maps.Equal(counts, stable)
		maps.DeleteFunc(stable, func(w string, n int) bool { return counts[w] != n })
	}
	if !varies {
		return keep
	}
	return func(value string) string {
		if slices.Contains([]string{"null", `""`, "0", "{}", "[]"}, value) {
			return value
		}
		parts := word.FindAllString(value, -1)
		for i, w := range parts {
			if stable[w] == 0 {
				parts[i] = "<generated>"
			}
		}
		return strings.Join(slices.Compact(parts), " ")
	}
}

func tally(values []string, mask func(string) string) map[string]int {
	counts := map[string]int{}
	for _, value := range values {
		counts[mask(value)]++
	}
	return counts
}

// list formats a field's values for a failure message. counts says how often each value occurs, and other says the same
// for the subtest being compared. If there are too many values to show, list omits those on which the two agree.
func list(counts, other map[string]int) string {
	const maxValues = 5
	if len(counts) == 0 {
		return "missing"
	}
	var shown []string
	for _, value := range slices.Sorted(maps.Keys(counts)) {
		n := counts[value]
		if len(shown) == maxValues || len(counts) > maxValues && n == other[value] {
			continue
		}
		if n > 1 {
			value += fmt.Sprintf(" (%d times)", n)
		}
		shown = append(shown, value)
	}
	if len(shown) < len(counts) {
		shown = append(shown, fmt.Sprint(len(counts)-len(shown), " other values"))
	}
	return strings.Join(shown, " and ")
}
