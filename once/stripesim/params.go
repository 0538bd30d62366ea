package stripesim

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Form parser limits. Stripe publishes none; these far exceed what client libraries send.
const (
	maxBodyBytes   = 1 << 20
	maxDrainBytes  = 16 << 20 // how much of an oversized body is discarded
	maxFormPairs   = 1000
	maxFormNesting = 8
)

// pair is one form field. norm is key with every numeric index emptied, so that expand[0] and expand[] are the
// same name.
type pair struct{ key, norm, val string }

// params are the fields of one request in the order they were sent.
type params []pair

const malformedForm = "Invalid request (check that your POST content type is application/x-www-form-urlencoded). " +
	"If you have any questions, we can help at https://support.stripe.com/."

// parseForm reads an application/x-www-form-urlencoded body with Stripe's nested brackets: a=1, a[b]=1, a[]=1,
// a[0][b]=1.
func parseForm(body string) (params, *apiError) {
	if body == "" {
		return nil, nil
	}

	out := make(params, 0, strings.Count(body, "&")+1)
	for body != "" {
		var field string
		field, body, _ = strings.Cut(body, "&")
		if field == "" {
			continue
		}
		if len(out) == maxFormPairs {
			return nil, invalid("", "Invalid request: more than 1000 parameters were sent.")
		}
		p, err := parsePair(field)
		if err != nil {
			return nil, err
		}
		out = append(out, p)
	}
	return out, nil
}

func parsePair(field string) (pair, *apiError) {
	rawKey, rawVal, _ := strings.Cut(field, "=")
	key, err := url.QueryUnescape(rawKey)
	if err != nil {
		return pair{}, invalid("", malformedForm)
	}

	val, err := url.QueryUnescape(rawVal)
	if err != nil {
		return pair{}, invalid("", malformedForm)
	}
	if !utf8.ValidString(key) || !utf8.ValidString(val) || strings.ContainsRune(key, 0) ||
		strings.ContainsRune(val, 0) {
		return pair{}, invalid("", "Invalid request: parameters must be valid UTF-8 without NUL characters.")
	}

	norm, ok := normalizeKey(key)
	if !ok {
		return pair{}, invalid("", malformedForm)
	}
	return pair{key: key, norm: norm, val: val}, nil
}

// normalizeKey removes numeric indexes from a key and reports whether its brackets are well formed.
func normalizeKey(key string) (string, bool) {
	open := strings.IndexByte(key, '[')
	if open < 0 {
		return key, key != "" && !strings.Contains(key, "]")
	}
	if open == 0 {
		return "", false
	}

	root, rest := key[:open], key[open:]
	if strings.Contains(root, "]") {
		return "", false
	}

	indexed := false
	for depth := 0; rest != ""; depth++ {
		end := strings.IndexByte(rest, ']')
		if rest[0] != '[' || end < 0 || depth == maxFormNesting || strings.Contains(rest[1:end], "[") {
			return "", false
		}
		indexed = indexed || isIndex(rest[1:end])
		rest = rest[end+1:]
	}
	if !indexed {
		return key, true
	}

	var b strings.Builder
	b.WriteString(root)
	for rest = key[open:]; rest != ""; {
		end := strings.IndexByte(rest, ']')
		if part := rest[1:end]; isIndex(part) {
			b.WriteString("[]")
		} else {
			b.WriteString(rest[:end+1])
		}
		rest = rest[end+1:]
	}
	return b.String(), true
}

func isIndex(s string) bool {
	if s == "" || len(s) > 4 {
		return false
	}
	for i := range len(s) {
		if s[i] < '0' || s[i] > '9' {
			return false
		}
	}
	return true
}

// get returns the last value of a parameter and whether it was present.
func (p params) get(name string) (string, bool) {
	for i := len(p) - 1; i >= 0; i-- {
		if p[i].norm == name {
			return p[i].val, true
		}
	}
	return "", false
}

// all returns every value sent under a name, in order.
func (p params) all(name string) []string {
	var out []string
	for i := range p {
		if p[i].norm == name {
			out = append(out, p[i].val)
		}
	}
	return out
}

// has reports whether name or a parameter nested under it is present.
func (p params) has(name string) bool {
	for i := range p {
		if rest, ok := strings.CutPrefix(p[i].norm, name); ok && (rest == "" || rest[0] == '[') {
			return true
		}
	}
	return false
}

// under returns the parameters nested directly under name. For metadata[a]=1, under("metadata") returns one pair, with
// the key "a" and the value "1".
func (p params) under(name string) []pair {
	var out []pair
	for i := range p {
		rest, ok := strings.CutPrefix(p[i].key, name+"[")
		if !ok || !strings.HasSuffix(rest, "]") {
			continue
		}
		if child := rest[:len(rest)-1]; !strings.ContainsAny(child, "[]") {
			out = append(out, pair{key: child, val: p[i].val})
		}
	}
	return out
}

// reader parses typed parameters. It keeps the first error, so an endpoint can read all of them and check once.
type reader struct {
	p   params
	err *apiError
}

func (r *reader) fail(e *apiError) {
	if r.err == nil {
		r.err = e
	}
}

// str returns a string parameter, or "" if it is absent.
func (r *reader) str(name string) string {
	v, _ := r.p.get(name)
	return v
}

// limited returns a string parameter and fails if it exceeds limit characters.
func (r *reader) limited(name string, limit int) string {
	v := r.str(name)
	if len(v) > limit && len([]rune(v)) > limit {
		r.fail(invalid(name, "Invalid string: must be at most "+strconv.Itoa(limit)+" characters").
			withCode("parameter_invalid_string_too_long"))
	}
	return v
}

// required returns a string parameter and fails if it is absent or empty.
func (r *reader) required(name string) string {
	v, ok := r.p.get(name)
	switch {
	case !ok:
		r.fail(missingParam(name))
	case v == "":
		r.fail(invalid(name,
			"You passed an empty string for '"+name+"'. We assume empty values are an attempt to unset a "+
				"parameter; however '"+name+"' cannot be unset. You should remove '"+name+
				"' from your request or supply a non-empty value.").withCode("parameter_invalid_empty"))
	}
	return v
}

// int returns an integer and whether it was sent.
func (r *reader) int(name string) (int64, bool) {
	v, ok := r.p.get(name)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil {
		r.fail(badInteger(name, "Invalid integer: "+v))
	}
	return n, true
}

// bool returns a boolean, false when absent.
func (r *reader) bool(name string) bool {
	v, ok := r.p.get(name)
	if ok && v != "true" && v != "false" {
		r.fail(invalid(name, "Invalid boolean: "+v))
	}
	return v == "true"
}

// oneOf returns an enumerated string, empty when absent.
func (r *reader) oneOf(name string, allowed ...string) string {
	v, ok := r.p.get(name)
	if !ok || v == "" {
		return ""
	}
	if !slices.Contains(allowed, v) {
		r.fail(invalid(name, "Invalid "+name+": must be one of "+strings.Join(allowed, ", ")))
	}
	return v
}

// set updates field if the parameter is present. An empty value clears it.
func (r *reader) set(name string, limit int, field **string) {
	if _, sent := r.p.get(name); sent {
		*field = optional(r.limited(name, limit))
	}
}

// emailAddress excludes only the mistakes that Stripe is known to refuse, because its rule is not published: no @,
// white space, and a domain without a dot or with an empty label.
var emailAddress = regexp.MustCompile(`^\S+@[^\s@.]+(\.[^\s@.]+)+$`)

// setEmail is like set, but refuses an invalid email address. An empty value clears the field.
func (r *reader) setEmail(name string, limit int, field **string) {
	r.set(name, limit, field)
	if email := r.str(name); email != "" && !emailAddress.MatchString(email) {
		r.fail(invalid(name, "Invalid email address: "+email).withCode("email_invalid"))
	}
}

// schema is the set of parameters that an endpoint accepts. "a[]" is an array, and "a[*]" allows anything nested
// under a.
type schema map[string]bool

// accepts builds a schema from names plus expand[].
func accepts(names ...string) schema {
	s := schema{"expand[]": true}
	for _, n := range names {
		s[n] = true
		if root, ok := strings.CutSuffix(n, "[*]"); ok {
			s[root] = true
		}
	}
	return s
}

// and returns a schema with more names.
func (s schema) and(names ...string) schema {
	out := accepts(names...)
	maps.Copy(out, s)
	return out
}

// allows reports whether a normalized name is in the schema.
func (s schema) allows(norm string) bool {
	if s[norm] {
		return true
	}
	for i := len(norm) - 1; i > 0; i-- {
		if norm[i] == '[' && s[norm[:i]+"[*]"] {
			return true
		}
	}
	return false
}

// check returns an error for the first unknown parameter. A nil schema accepts everything.
func (s schema) check(p params) *apiError {
	if s == nil {
		return nil
	}
	for i := range p {
		if !s.allows(p[i].norm) {
			return s.paramError(p[i].key, p[i].norm)
		}
	}
	return nil
}

// paramError returns the error for a parameter that is unknown, or is a scalar where an array or hash is expected.
func (s schema) paramError(key, norm string) *apiError {
	if s[norm+"[]"] {
		return invalid(key, "Invalid array")
	}
	for name := range s {
		if strings.HasPrefix(name, norm+"[") {
			return invalid(key, "Invalid object")
		}
	}
	return unknownParam(key)
}

// Limits of metadata, as Stripe's error messages state them.
const (
	maxMetadataKeys  = 50
	maxMetadataKey   = 40
	maxMetadataValue = 500
)

// metadata returns a non-nil copy of old merged with the request's metadata. An empty value removes its key, and
// an empty metadata parameter removes all keys.
func (r *reader) metadata(old map[string]string) map[string]string {
	if v, sent := r.p.get("metadata"); sent {
		if v != "" {
			r.fail(invalid("metadata", "Invalid object"))
		}
		return map[string]string{}
	}

	out := maps.Clone(old)
	if out == nil {
		out = map[string]string{}
	}

	for i := range r.p {
		if key := r.p[i].key; strings.HasPrefix(key, "metadata[") && strings.Contains(key, "][") {
			r.fail(invalid("metadata", "Invalid val: "+key+" must be a string under 500 characters"))
		}
	}

	for _, kv := range r.p.under("metadata") {
		switch {
		case kv.val == "":
			delete(out, kv.key)
			continue
		case len([]rune(kv.key)) > maxMetadataKey:
			r.fail(invalid("metadata", "Invalid key: "+kv.key+" must be a string under 40 characters"))
		case len([]rune(kv.val)) > maxMetadataValue:
			r.fail(invalid("metadata", "Invalid val: "+kv.val+" must be a string under 500 characters"))
		}
		out[kv.key] = kv.val
	}

	if len(out) > maxMetadataKeys {
		r.fail(invalid("metadata", "You can only have up to 50 metadata keys."))
	}
	return out
}
