// Package ratelimit provides in-memory token buckets, one per key. Each process counts separately.
package ratelimit

import (
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/time/rate"
)

// maxKeys bounds a Limiter to a few megabytes. An evicted key starts again with a full bucket.
const maxKeys = 1 << 14

// Limiter limits the rate of events per key. It is safe for concurrent use.
type Limiter struct {
	limit rate.Limit
	burst int

	mu      sync.Mutex
	buckets *simplelru.LRU[string, *rate.Limiter]
}

// New returns a Limiter that allows each key burst events at once, and then limit events per second.
// The limit must be positive.
func New(limit rate.Limit, burst int) *Limiter {
	buckets, _ := simplelru.NewLRU[string, *rate.Limiter](maxKeys, nil) // fails only if the size is not positive
	return &Limiter{limit: limit, burst: burst, buckets: buckets}
}

// Result is the state of a bucket after Take.
type Result struct {
	Allowed    bool
	Remaining  int           // tokens left
	RetryAfter time.Duration // time until a token is available
	Reset      time.Duration // time until the bucket is full
}

// Allow takes a token from key's bucket and reports whether there was one.
func (l *Limiter) Allow(key string) bool { return l.Take(key).Allowed }

// Take is like Allow, but also returns the values needed for rate limit headers.
func (l *Limiter) Take(key string) Result {
	l.mu.Lock()
	defer l.mu.Unlock()

	bucket, ok := l.buckets.Get(key)
	if !ok {
		bucket = rate.NewLimiter(l.limit, l.burst)
		l.buckets.Add(key, bucket)
	}

	now := time.Now()
	allowed := bucket.AllowN(now, 1)
	tokens := bucket.TokensAt(now)
	until := func(want int) time.Duration {
		return time.Duration(max(0, float64(want)-tokens) / float64(l.limit) * float64(time.Second))
	}
	return Result{Allowed: allowed, Remaining: int(tokens), RetryAfter: until(1), Reset: until(l.burst)}
}

// Networks returns the rate limit keys for a client's IP address. For IPv6 they are the /64 and /48 prefixes,
// because one client can control a whole prefix. Otherwise both are the address itself.
func Networks(addr string) (network, site string) {
	ip, err := netip.ParseAddr(addr)
	if err != nil {
		return addr, addr
	}
	if ip = ip.Unmap(); ip.Is4() {
		return ip.String(), ip.String()
	}
	return netip.PrefixFrom(ip, 64).Masked().String(), netip.PrefixFrom(ip, 48).Masked().String()
}
