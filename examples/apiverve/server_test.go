package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
)

// server stands in for APIVerve and counts credits. Its results change between calls.
type server struct {
	sync.Mutex
	credits, spent int
	calls          map[string]int          // by email
	script         map[string][]int        // codes to return for an email before it succeeds
	hangAt         int                     // the request that spends this credit gets no response
	alter          func([]result) []result // if set, changes a batch's results
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response, hang := s.respond(r)
	if hang {
		<-r.Context().Done()
		return
	}
	status := "error"
	if response.Code == http.StatusOK {
		status = "ok"
	}
	w.WriteHeader(response.Code)
	_ = json.NewEncoder(w).Encode(map[string]any{"status": status, "error": nil, "data": response.Data})
}

func (s *server) respond(r *http.Request) (_ result, hang bool) {
	s.Lock()
	defer s.Unlock()
	if r.Header.Get("x-api-key") != "key" {
		return result{Code: http.StatusUnauthorized}, false
	}
	endpoint, isBatch := strings.CutSuffix(r.URL.Path[1:], "/batch")
	if (r.Method == http.MethodPost) != (isBatch || endpoint == "hmac") {
		return result{Code: http.StatusMethodNotAllowed}, false
	}
	if !isBatch {
		it := item{}
		_ = json.NewDecoder(r.Body).Decode(&it)
		for name, values := range r.URL.Query() {
			it[name] = values[0]
		}
		return s.call(endpoint, it), false
	}

	var request struct{ Items []item }
	_ = json.NewDecoder(r.Body).Decode(&request)
	var results []result
	for _, it := range request.Items {
		results = append(results, s.call(endpoint, it))
		hang = hang || s.spent == s.hangAt
	}
	if s.alter != nil {
		results = s.alter(results)
	}
	data, _ := json.Marshal(map[string]any{"results": results})
	return result{Code: http.StatusOK, Data: data}, hang
}

func (s *server) call(endpoint string, it item) result {
	email := it["email"]
	if s.calls[email]++; s.calls[email] <= len(s.script[email]) {
		return result{Code: s.script[email][s.calls[email]-1]}
	}
	if s.spent == s.credits {
		return result{Code: http.StatusPaymentRequired}
	}
	s.spent++

	data := fmt.Sprintf(`{"email":%q,"isValid":%t,"call":%d}`, email, strings.Contains(email, "@"), s.spent)
	switch endpoint {
	case "hmac":
		mac := hmac.New(sha256.New, []byte(it["secret"]))
		mac.Write([]byte(it["message"]))
		data = fmt.Sprintf(`{"hmac":"%x"}`, mac.Sum(nil))
	case "hashgenerator":
		data = fmt.Sprintf(`{"hashes":{"sha256":"%x"}}`, sha256.Sum256([]byte(it["text"])))
	}
	return result{Code: http.StatusOK, Data: []byte(data)}
}

func (s *server) creditsSpent() int {
	s.Lock()
	defer s.Unlock()
	return s.spent
}
