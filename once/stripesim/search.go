package stripesim

import (
	"slices"
	"strconv"
	"strings"
)

// searchResult is the envelope of a search; its cursor is a page token.
type searchResult struct {
	Object   string  `json:"object"`
	Data     []any   `json:"data"`
	HasMore  bool    `json:"has_more"`
	NextPage *string `json:"next_page"`
	URL      string  `json:"url"`
}

// clause is one condition of a search query.
type clause struct {
	field, op, value string
	negated          bool
}

// searchable is an object that a search can find.
type searchable interface {
	object
	matches(cl *clause) bool
}

func (c *call) searchIntents() (any, *apiError) {
	return search(c, c.acct.intents.rows, "payment_intents", "amount", "created", "currency", "customer", "status")
}

func (c *call) searchCustomers() (any, *apiError) {
	live := slices.DeleteFunc(slices.Clone(c.acct.customers.rows), func(u *customer) bool { return u.Sim.Deleted })
	return search(c, live, "customers")
}

// search finds objects by their metadata and the given fields. The index lags: objects younger than Config.SearchLag
// are not in it yet.
func search[T searchable](c *call, rows []T, resource string, fields ...string) (any, *apiError) {
	r := &c.reader
	query := r.required("query")
	limit, sent := r.int("limit")
	if !sent {
		limit = 10
	}
	if r.err == nil && (limit < 1 || limit > 100) {
		r.fail(badInteger("limit", "This value must be between 1 and 100."))
	}

	page, err := strconv.Atoi("0" + r.str("page"))
	if err != nil {
		r.fail(invalid("page", "Invalid page token."))
	}
	if r.err != nil {
		return nil, r.err
	}

	clauses, matchAny, bad := parseQuery(query, resource, fields)
	if bad != nil {
		return nil, bad
	}

	indexed := c.now - int64(max(c.srv.cfg.SearchLag, 0).Seconds())
	out := searchResult{Object: "search_result", Data: []any{}, URL: c.ep.path}
	skip := page
	for _, o := range slices.Backward(rows) {
		if o.createdAt() > indexed || !matchesQuery(o, clauses, matchAny) || chance(c.srv.cfg.SearchFlap) {
			continue
		}
		if skip > 0 {
			skip--
			continue
		}
		if int64(len(out.Data)) == limit {
			out.HasMore = true
			out.NextPage = new(strconv.Itoa(page + int(limit)))
			break
		}
		out.Data = append(out.Data, o.wire())
	}
	return &out, nil
}

// parseQuery parses a query such as "metadata['k']:'v' AND amount>100". matchAny is true if the clauses are joined
// by OR. Like Stripe, it rejects a mix of AND and OR.
func parseQuery(query, resource string, fields []string) (clauses []clause, matchAny bool, bad *apiError) {
	malformed := invalid("", "We were unable to parse your search query. Try using the following format: "+
		"metadata[\"key\"]:\"value\" AND status:\"succeeded\".")
	rest := strings.TrimSpace(query)
	for joins := 0; ; joins++ {
		var cl clause
		if strings.HasPrefix(rest, "-") {
			cl.negated, rest = true, rest[1:]
		}
		at := strings.IndexAny(rest, ":<>~")
		if at <= 0 {
			return nil, false, malformed
		}
		cl.field, cl.op, rest = strings.TrimSpace(rest[:at]), rest[at:at+1], rest[at+1:]
		if strings.HasPrefix(rest, "=") && cl.op != ":" {
			cl.op, rest = cl.op+"=", rest[1:]
		}
		var ok bool
		if cl.value, rest, ok = cutValue(strings.TrimSpace(rest)); !ok {
			return nil, false, malformed
		}
		if !slices.Contains(fields, cl.field) && !normalizeMetadata(&cl) {
			return nil, false, invalid("", "Field `"+cl.field+"` is an unsupported search field for resource `"+
				resource+"`. See https://stripe.com/docs/search#query-fields-for-"+
				strings.ReplaceAll(resource, "_", "-")+" for a list of supported fields.")
		}
		clauses = append(clauses, cl)
		rest = strings.TrimSpace(rest)
		word, more, _ := strings.Cut(rest, " ")
		switch {
		case rest == "":
			return clauses, matchAny, nil
		case word != "AND" && word != "OR", joins > 0 && matchAny != (word == "OR"):
			return nil, false, malformed
		}
		matchAny, rest = word == "OR", strings.TrimSpace(more)
	}
}

// cutValue splits a leading quoted or bare value from s.
func cutValue(s string) (value, rest string, ok bool) {
	if s == "" {
		return "", "", false
	}
	if q := s[0]; q == '\'' || q == '"' {
		var b strings.Builder
		for i := 1; i < len(s); i++ {
			switch {
			case s[i] == '\\' && i+1 < len(s):
				i++
				b.WriteByte(s[i])
			case s[i] == q:
				return b.String(), s[i+1:], true
			default:
				b.WriteByte(s[i])
			}
		}
		return "", "", false
	}

	value, rest, _ = strings.Cut(s, " ")
	return value, rest, true
}

// normalizeMetadata changes the field metadata['k'] to metadata.k, and reports whether the clause has that form.
func normalizeMetadata(cl *clause) bool {
	key, ok := strings.CutPrefix(cl.field, "metadata[")
	key, closed := strings.CutSuffix(key, "]")
	if !ok || !closed || len(key) < 2 {
		return false
	}
	cl.field = "metadata." + strings.Trim(key, `'"`)
	return true
}

func matchesQuery(o searchable, clauses []clause, matchAny bool) bool {
	for i := range clauses {
		if hit := o.matches(&clauses[i]) != clauses[i].negated; hit == matchAny {
			return matchAny
		}
	}
	return !matchAny
}

func (pi *intent) matches(cl *clause) bool {
	switch cl.field {
	case "amount":
		return cl.matchesNumber(pi.Amount)
	case "created":
		return cl.matchesNumber(pi.Created)
	case "currency":
		return cl.matchesText(pi.Currency)
	case "customer":
		return cl.matchesText(deref(pi.Customer))
	case "status":
		return cl.matchesText(pi.Status)
	}
	return cl.matchesMetadata(pi.Metadata)
}

func (u *customer) matches(cl *clause) bool { return cl.matchesMetadata(u.Metadata) }

func (cl *clause) matchesNumber(n int64) bool {
	want, err := strconv.ParseInt(cl.value, 10, 64)
	if err != nil {
		return false
	}
	switch cl.op {
	case ">":
		return n > want
	case ">=":
		return n >= want
	case "<":
		return n < want
	case "<=":
		return n <= want
	}
	return n == want
}

func (cl *clause) matchesText(s string) bool {
	if cl.op == "~" {
		return strings.Contains(strings.ToLower(s), strings.ToLower(cl.value))
	}
	return cl.op == ":" && strings.EqualFold(s, cl.value)
}

func (cl *clause) matchesMetadata(metadata map[string]string) bool {
	v, has := metadata[strings.TrimPrefix(cl.field, "metadata.")]
	return has && cl.matchesText(v)
}
