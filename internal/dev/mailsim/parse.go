package mailsim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime"
	"strings"

	"github.com/emersion/go-message"
	"github.com/emersion/go-message/charset"
)

// Limits on parsing untrusted messages.
const (
	maxHeaderBytes = 256 << 10
	maxDepth       = 8
	maxParts       = 100
)

// header is one header field, unfolded and decoded (RFC 2047).
type header struct{ Name, Value string }

// part is a MIME part other than the text and HTML bodies, such as an attachment.
type part struct {
	Name string
	Type string
	Size int
	body []byte
}

// content is a parsed message.
type content struct {
	Headers  []header
	Text     string
	HTML     string
	Parts    []part
	Problems []string // parse errors
}

var wordDecoder = &mime.WordDecoder{CharsetReader: charset.Reader}

func summarize(env envelope, raw []byte) summary {
	s := summary{envelope: env}
	for _, h := range readHeaders(raw) {
		switch strings.ToLower(h.Name) {
		case "subject":
			s.Subject = cmp.Or(s.Subject, truncate(h.Value))
		case "message-id":
			s.MessageID = cmp.Or(s.MessageID, truncate(bareID(h.Value)))
		case "x-entity-ref-id":
			s.EntityRef = cmp.Or(s.EntityRef, truncate(bareID(h.Value)))
		case "from":
			s.HeaderFrom = cmp.Or(s.HeaderFrom, truncate(h.Value))
		case "to":
			s.HeaderTo = cmp.Or(s.HeaderTo, truncate(h.Value))
		case "date":
			s.Date = cmp.Or(s.Date, truncate(h.Value))
		}
	}
	return s
}

func truncate(text string) string {
	const limit = 2000
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "…"
}

// readHeaders returns a message's headers as valid UTF-8. It skips malformed lines.
func readHeaders(raw []byte) []header {
	raw = raw[:min(len(raw), maxHeaderBytes)]
	var names []string
	var folded [][]string // the lines of each value
	for len(raw) > 0 {
		line, rest, _ := bytes.Cut(raw, []byte("\n"))
		raw = rest
		text := strings.ToValidUTF8(strings.TrimSuffix(string(line), "\r"), "�")
		if text == "" {
			break
		}
		if last := len(names) - 1; (text[0] == ' ' || text[0] == '\t') && last >= 0 {
			folded[last] = append(folded[last], strings.TrimSpace(text))
			continue
		}
		if name, value, ok := strings.Cut(text, ":"); ok && name != "" && !strings.ContainsAny(name, " \t") {
			names = append(names, name)
			folded = append(folded, []string{strings.TrimSpace(value)})
		}
	}
	headers := make([]header, len(names))
	for i, name := range names {
		headers[i] = header{Name: name, Value: strings.TrimSpace(strings.Join(folded[i], " "))}
		if decoded, err := wordDecoder.DecodeHeader(headers[i].Value); err == nil {
			headers[i].Value = strings.ToValidUTF8(decoded, "�")
		}
	}
	return headers
}

// parse decodes as much of a message as it can, and records errors in Problems.
func parse(raw []byte) content {
	c := content{Headers: readHeaders(raw)}
	entity, err := message.Read(bytes.NewReader(raw))
	if entity == nil {
		c.Problems = append(c.Problems, fmt.Sprintf("invalid MIME: %v", err))
		_, body, _ := bytes.Cut(bytes.ReplaceAll(raw, []byte("\r\n"), []byte("\n")), []byte("\n\n"))
		c.Text = strings.ToValidUTF8(string(body), "�")
		return c
	}
	c.walk(entity, err, 0)
	return c
}

// walk collects the parts of entity. err is the nonfatal error from reading it, if any.
func (c *content) walk(entity *message.Entity, err error, depth int) {
	c.addProblem(err)
	if reader := entity.MultipartReader(); reader != nil && depth < maxDepth {
		for len(c.Parts) < maxParts {
			child, err := reader.NextPart()
			if child == nil {
				if !errors.Is(err, io.EOF) {
					c.addProblem(err)
				}
				return
			}
			c.walk(child, err, depth+1)
		}
		c.addProblem(fmt.Errorf("more than %d parts", maxParts))
		return
	}

	body, err := io.ReadAll(io.LimitReader(entity.Body, MaxMessageBytes))
	c.addProblem(err)
	kind, params, _ := entity.Header.ContentType()
	disposition, named, _ := entity.Header.ContentDisposition()
	inline := disposition != "attachment"
	switch {
	case inline && kind == "text/html" && c.HTML == "":
		c.HTML = strings.ToValidUTF8(string(body), "�")
	case inline && (kind == "text/plain" || kind == "") && c.Text == "":
		c.Text = strings.ToValidUTF8(string(body), "�")
	default:
		name := cmp.Or(named["filename"], params["name"])
		c.Parts = append(c.Parts, part{Name: strings.ToValidUTF8(name, "�"), Type: kind, Size: len(body), body: body})
	}
}

func (c *content) addProblem(err error) {
	if len(c.Problems) < 5 && err != nil {
		c.Problems = append(c.Problems, strings.ToValidUTF8(err.Error(), "�"))
	}
}
