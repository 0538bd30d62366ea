// Command provider stands in for a messaging provider when an example is run by hand. It prints each POST, and
// whether its Idempotency-Key is new. A GET with ?idempotency_key= returns 404 until that key is used.
package main

import (
	"io"
	"log"
	"net/http"
	"sync"
)

const addr = "127.0.0.1:8091"

func main() {
	var keys sync.Map
	http.HandleFunc("POST /", func(_ http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("Idempotency-Key")
		_, duplicate := keys.LoadOrStore(key, nil)
		body, _ := io.ReadAll(io.LimitReader(r.Body, 200))
		log.Printf("key=%s duplicate=%t %s", key, duplicate, body)
	})
	http.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		if _, found := keys.Load(r.FormValue("idempotency_key")); !found {
			http.NotFound(w, r)
		}
	})
	log.Printf("listening on %s", addr)
	log.Fatal(http.ListenAndServe(addr, nil))
}
