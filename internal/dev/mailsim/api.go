package mailsim

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"shop/internal/platform/jsonbody"
)

// apiMessage is a message in a JSON list.
type apiMessage struct {
	ID         int64     `json:"id"`
	ReceivedAt time.Time `json:"received_at"`
	From       string    `json:"from"` // From and To come from the SMTP envelope.
	To         []string  `json:"to"`
	Subject    string    `json:"subject"`
	MessageID  string    `json:"message_id"`              // without angle brackets
	EntityRef  string    `json:"entity_ref_id,omitempty"` // X-Entity-Ref-ID, without angle brackets
	HeaderFrom string    `json:"header_from"`
	HeaderTo   string    `json:"header_to"`
	Date       string    `json:"date"` // unparsed Date header
	Size       int64     `json:"size"`
	Deliveries int       `json:"deliveries"` // greater than 1 for duplicates
	URL        string    `json:"url"`
}

// apiMessageDetail is one message with its contents.
type apiMessageDetail struct {
	apiMessage
	Headers  []apiHeader `json:"headers"`
	Text     string      `json:"text"`
	HTML     string      `json:"html"`
	Parts    []apiPart   `json:"parts"`
	Problems []string    `json:"problems"`
	Raw      string      `json:"raw"`
}

type apiHeader struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

type apiPart struct {
	Name string `json:"name"`
	Type string `json:"type"`
	Size int    `json:"size"`
	URL  string `json:"url"`
}

func (s *Server) apiMessage(m item) apiMessage {
	return apiMessage{
		ID: m.ID, ReceivedAt: m.Time, From: m.From, To: m.To, Subject: m.Subject,
		MessageID: m.MessageID, EntityRef: m.EntityRef, HeaderFrom: m.HeaderFrom, HeaderTo: m.HeaderTo,
		Date: m.Date, Size: m.Size, Deliveries: m.Deliveries, URL: s.publicURL + messagePath(m.ID),
	}
}

func messagePath(id int64) string { return "/messages/" + strconv.FormatInt(id, 10) }

func (s *Server) apiHealth(w http.ResponseWriter, _ *http.Request) {
	n := s.store.size()
	writeJSON(w, http.StatusOK, map[string]any{"status": "ok", "messages": n})
}

// apiList handles GET /api/messages. See docs/mail-sim.md for the parameters.
func (s *Server) apiList(w http.ResponseWriter, r *http.Request) {
	values := r.URL.Query()
	numbers := map[string]int{}
	for name := range values {
		switch name {
		case "to", "message_id", "q":
		case "before", "limit":
			n, err := strconv.Atoi(values.Get(name))
			if values.Get(name) != "" && (err != nil || n < 1) {
				writeProblem(w, http.StatusBadRequest, name+" must be a positive integer")
				return
			}
			numbers[name] = n
		default:
			writeProblem(w, http.StatusBadRequest,
				fmt.Sprintf("unknown parameter %q, expected to, message_id, q, before or limit", name))
			return
		}
	}

	q := query{
		to: values.Get("to"), messageID: bareID(values.Get("message_id")), text: values.Get("q"),
		before: int64(numbers["before"]), limit: numbers["limit"],
	}
	items, total := s.store.list(q)
	messages := make([]apiMessage, 0, len(items))
	for _, m := range items {
		messages = append(messages, s.apiMessage(m))
	}
	writeJSON(w, http.StatusOK, map[string]any{"total": total, "messages": messages})
}

func (s *Server) apiGet(w http.ResponseWriter, r *http.Request) {
	m, raw, ok := s.find(r)
	if !ok {
		writeProblem(w, http.StatusNotFound, fmt.Sprintf("message %q not found", r.PathValue("id")))
		return
	}
	c := parse(raw)
	full := apiMessageDetail{
		apiMessage: s.apiMessage(m), Text: c.Text, HTML: c.HTML, Raw: string(raw),
		Headers: []apiHeader{}, Parts: []apiPart{}, Problems: append([]string{}, c.Problems...),
	}
	for _, h := range c.Headers {
		full.Headers = append(full.Headers, apiHeader(h))
	}
	for i, p := range c.Parts {
		full.Parts = append(full.Parts, apiPart{Name: p.Name, Type: p.Type, Size: p.Size,
			URL: fmt.Sprintf("%s%s/parts/%d", s.publicURL, messagePath(m.ID), i)})
	}
	writeJSON(w, http.StatusOK, full)
}

func (s *Server) apiClear(w http.ResponseWriter, _ *http.Request) {
	n, err := s.store.clear()
	if err != nil {
		writeProblem(w, http.StatusInternalServerError, err.Error())
		return
	}
	writeJSON(w, http.StatusOK, map[string]any{"deleted": n})
}

func (s *Server) apiFaults(w http.ResponseWriter, _ *http.Request) {
	active, hanging := s.faults.state()
	writeJSON(w, http.StatusOK, map[string]any{"faults": append([]Fault{}, active...), "hanging": hanging})
}

// readFault decodes a request body. The count defaults to 1.
func readFault(r *http.Request) (Fault, error) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return Fault{}, err
	}
	if body, err = jsonbody.Normalize(r.Header, body); err != nil {
		return Fault{}, err
	}
	fault := Fault{Count: 1}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&fault); err != nil {
		return Fault{}, err
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return Fault{}, errors.New("unexpected data after the object")
	}
	return fault, nil
}

// apiAddFault handles POST /api/faults.
func (s *Server) apiAddFault(w http.ResponseWriter, r *http.Request) {
	fault, err := readFault(r)
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		writeProblem(w, http.StatusRequestEntityTooLarge, fmt.Sprintf("body is over %d bytes", tooLarge.Limit))
		return
	case err != nil:
		writeProblem(w, http.StatusBadRequest,
			fmt.Sprintf(`invalid fault: %v; expected e.g. {"kind": "tempfail", "count": 2, "match": "ada@"}`, err))
		return
	}
	if err := fault.validate(); err != nil {
		writeProblem(w, http.StatusUnprocessableEntity, err.Error())
		return
	}
	s.faults.add(fault)
	writeJSON(w, http.StatusCreated, fault)
}

func (s *Server) apiClearFaults(w http.ResponseWriter, r *http.Request) {
	s.faults.clear()
	s.apiFaults(w, r)
}

func (s *Server) apiNotFound(w http.ResponseWriter, r *http.Request) {
	writeProblem(w, http.StatusNotFound, "no route for "+r.Method+" "+r.URL.Path+"; see /api/messages and /api/faults")
}

// find returns the message whose ID is in the request path, and its raw content. It logs read errors and reports the
// message as missing.
func (s *Server) find(r *http.Request) (item, []byte, bool) {
	id, err := strconv.ParseInt(r.PathValue("id"), 10, 64)
	if err != nil {
		return item{}, nil, false
	}
	m, raw, err := s.store.get(id)
	if err != nil && !errors.Is(err, errNotFound) {
		s.log.Error("reading message", "id", id, "error", err)
	}
	return m, raw, err == nil
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	body, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		writeProblem(w, http.StatusInternalServerError, err.Error())
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n'))
}

// writeProblem writes an RFC 9457 error response.
func writeProblem(w http.ResponseWriter, status int, detail string) {
	body, _ := json.Marshal(map[string]any{"status": status, "title": http.StatusText(status), "detail": detail})
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n'))
}
