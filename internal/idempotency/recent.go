package idempotency

import (
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"shop/internal/operations"
)

// A client that repeats does so within seconds, and often many at once. The
// process that gave the answer keeps it at hand for that long, so such a repeat
// costs the database nothing but its count. What is stored decides for all others.
const (
	recentLife  = 10 * time.Second
	recentLimit = 4096    // answers
	recentSize  = 8 << 10 // bytes of the body that came and of the answer, at most
)

// recent holds final answers, which never change, by the key of their first generation.
type recent struct {
	answers *lru.Cache[operations.Key, atHand]
	life    time.Duration // of a key
}

type atHand struct {
	operations.Answer
	until time.Time
}

// newRecent keeps no answer for longer than its key, whose life this is.
func newRecent(life time.Duration) recent {
	answers, err := lru.New[operations.Key, atHand](recentLimit)
	if err != nil {
		panic(err) // only a size below one is refused
	}
	return recent{answers, life}
}

func (r recent) add(scope operations.Key, a operations.Answer) {
	until := time.Now().Add(recentLife)
	if over := a.FinishedAt.Add(r.life); over.Before(until) {
		until = over
	}
	if len(a.Params)+len(a.Result) <= recentSize && !r.answers.Contains(scope) {
		r.answers.Add(scope, atHand{a, until})
	}
}

func (r recent) get(scope operations.Key) (operations.Answer, bool) {
	a, ok := r.answers.Get(scope)
	if ok && time.Now().After(a.until) {
		r.answers.Remove(scope)
		ok = false
	}
	return a.Answer, ok
}
