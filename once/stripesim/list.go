package stripesim

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// list is the envelope of every list.
type list struct {
	Object  string `json:"object"`
	Data    []any  `json:"data"`
	HasMore bool   `json:"has_more"`
	URL     string `json:"url"`
}

// listSchema holds the pagination parameters.
var listSchema = accepts("limit", "starting_after", "ending_before")

// datedListSchema adds filters on creation time.
var datedListSchema = listSchema.and("created", "created[gt]", "created[gte]", "created[lt]", "created[lte]")

// bounds is an inclusive range of creation times, in Unix seconds.
type bounds struct{ from, until int64 }

func (r *reader) createdBounds() bounds {
	b := bounds{until: 1 << 62}
	set := func(name string, apply func(int64)) {
		if n, sent := r.int(name); sent {
			apply(n)
		}
	}
	set("created", func(n int64) { b.from, b.until = n, n })
	set("created[gt]", func(n int64) { b.from = max(b.from, n+1) })
	set("created[gte]", func(n int64) { b.from = max(b.from, n) })
	set("created[lt]", func(n int64) { b.until = min(b.until, n-1) })
	set("created[lte]", func(n int64) { b.until = min(b.until, n) })
	return b
}

// listOf returns one page of the rows that match, newest first.
func listOf[T object](c *call, t *table[T], noun string, match func(T) bool) (any, *apiError) {
	r := &c.reader
	limit, sent := r.int("limit")
	if !sent {
		limit = 10
	}
	if r.err == nil && (limit < 1 || limit > 100) {
		r.fail(badInteger("limit", "This value must be less than or equal to 100 (and at least 1): "+
			strconv.FormatInt(limit, 10)))
	}

	when := r.createdBounds()
	after, before := r.str("starting_after"), r.str("ending_before")
	if after != "" && before != "" {
		r.fail(invalid("", "You cannot parameterize on both starting_after and ending_before."))
	}

	cursor, cursorParam := after, "starting_after"
	if after == "" {
		cursor, cursorParam = before, "ending_before"
	}

	at, known := t.at[cursor]
	if cursor != "" && !known {
		r.fail(noSuchParam(noun, cursor, cursorParam))
	}
	if r.err != nil {
		return nil, r.err
	}

	out := list{Object: "list", Data: []any{}, URL: strings.ReplaceAll(c.ep.path, "{id}", c.id)}
	keep := func(o T) bool { return o.createdAt() >= when.from && o.createdAt() <= when.until && match(o) }
	if before != "" {
		for i := at + 1; i < len(t.rows) && !out.HasMore; i++ {
			out.add(t.rows[i], keep(t.rows[i]), limit)
		}
		slices.Reverse(out.Data)
		return &out, nil
	}

	start := len(t.rows) - 1
	if after != "" {
		start = at - 1
	}

	for i := start; i >= 0 && !out.HasMore; i-- {
		out.add(t.rows[i], keep(t.rows[i]), limit)
	}
	return &out, nil
}

// add appends a matching object, or sets HasMore if the page is full.
func (l *list) add(o object, matched bool, limit int64) {
	switch {
	case !matched:
	case int64(len(l.Data)) == limit:
		l.HasMore = true
	default:
		l.Data = append(l.Data, o.wire())
	}
}

// matchesFilter reports whether got equals want. An empty filter matches everything.
func matchesFilter(want, got string) bool { return want == "" || want == got }

// maxExpandDepth is how many levels an expand path may have.
const maxExpandDepth = 4

// expandable maps each object kind to its expandable fields and the kinds they reference.
var expandable = map[string]map[string]string{
	"payment_intent": {"latest_charge": kindCharge, "payment_method": kindMethod, "customer": kindCustomer},
	"charge":         {"payment_intent": kindIntent, "customer": kindCustomer, "balance_transaction": kindTxn},
	"refund": {
		"charge": kindCharge, "payment_intent": kindIntent, "balance_transaction": kindTxn,
		"failure_balance_transaction": kindTxn,
	},
	"dispute":        {"charge": kindCharge, "payment_intent": kindIntent},
	"payment_method": {"customer": kindCustomer},
	"setup_intent":   {"payment_method": kindMethod, "customer": kindCustomer},
}

var nouns = map[string]string{
	"payment_intents": "payment_intent",
	"charges":         "charge",
	"refunds":         "refund",
	"disputes":        "dispute",
	"payment_methods": "payment_method",
	"setup_intents":   "setup_intent",
}

// checkExpand validates the expand[] parameters before the endpoint executes.
func (ep *endpoint) checkExpand(p params) *apiError {
	paths := p.all("expand[]")
	if len(paths) == 0 {
		return nil
	}

	root, isList := "", false
	for _, segment := range strings.Split(ep.path, "/") {
		if noun := nouns[segment]; noun != "" {
			root, isList = noun, ep.method == "GET"
		} else if segment == "{id}" || segment == "{sub}" {
			isList = false
		}
	}

	for _, path := range paths {
		steps := strings.Split(path, ".")
		if len(steps) > maxExpandDepth {
			return invalid("", "You cannot expand more than 4 levels of a property. Property: "+path)
		}
		if isList {
			if steps[0] != "data" {
				return cannotExpand(path)
			}
			steps = steps[1:]
		}
		at := root
		for _, field := range steps {
			next, ok := expandable[at][field]
			if !ok {
				return cannotExpand(path)
			}
			at = next
		}
	}
	return nil
}

func cannotExpand(path string) *apiError {
	return invalid("", "This property cannot be expanded ("+path+").")
}

// expanded returns v with the IDs named by expand[] replaced by their objects.
func (c *call) expanded(v any) any {
	paths := c.reader.p.all("expand[]")
	if len(paths) == 0 {
		return v
	}
	tree := treeOf(v)
	for _, path := range paths {
		c.expandPath(tree, strings.Split(path, "."))
	}
	return tree
}

// expandPath replaces IDs with objects along one validated path.
func (c *call) expandPath(node any, steps []string) {
	if len(steps) == 0 {
		return
	}

	switch at := node.(type) {
	case []any:
		for _, item := range at {
			c.expandPath(item, steps)
		}
	case map[string]any:
		name, _ := at["object"].(string)
		if id, isID := at[steps[0]].(string); isID {
			if o := c.acct.find(expandable[name][steps[0]], id); o != nil {
				at[steps[0]] = treeOf(o.wire())
			}
		}
		c.expandPath(at[steps[0]], steps[1:])
	}
}

// treeOf converts v to generic JSON maps and slices. It panics if v cannot be encoded.
func treeOf(v any) any {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	var tree any
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber() // preserve int64 precision
	if err := dec.Decode(&tree); err != nil {
		panic(err)
	}
	return tree
}
