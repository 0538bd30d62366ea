package api

import (
	"fmt"
	"math"
	"strconv"
	"sync"
	"time"

	"github.com/gin-gonic/gin"
	"golang.org/x/time/rate"

	"shop/internal/platform/apperr"
)

// limiters hold a token bucket for each credential of this process. Only keys
// that are valid get one, so there are as many as there are keys.
type limiters struct {
	limits Limits
	mu     *sync.Mutex
	of     map[string]*rate.Limiter
}

func newLimiters(l Limits) limiters {
	if l.Rate == 0 {
		l.Rate = 1000
	}
	if l.Burst == 0 {
		l.Burst = 2 * int(l.Rate)
	}
	return limiters{limits: l, mu: &sync.Mutex{}, of: map[string]*rate.Limiter{}}
}

// take uses one request of a credential and says in the headers how many are
// left (draft-ietf-httpapi-ratelimit-headers-10). With none left it is TooMany,
// and Retry-After tells when there is one again.
func (l limiters) take(c *gin.Context, credential string) error {
	l.mu.Lock()
	limiter := l.of[credential]
	if limiter == nil {
		limiter = rate.NewLimiter(l.limits.Rate, l.limits.Burst)
		l.of[credential] = limiter
	}
	l.mu.Unlock()
	now := time.Now()
	allowed := limiter.AllowN(now, 1)
	left := max(0, limiter.TokensAt(now))
	perSecond := float64(l.limits.Rate)
	full := int(math.Ceil((float64(l.limits.Burst) - left) / perSecond))
	c.Header("RateLimit-Policy", fmt.Sprintf(`"credential";q=%d;w=%d`, l.limits.Burst, max(1, int(math.Ceil(float64(l.limits.Burst)/perSecond)))))
	c.Header("RateLimit", fmt.Sprintf(`"credential";r=%d;t=%d`, int(left), full))
	if allowed {
		return nil
	}
	wait := max(1, int(math.Ceil((1-left)/perSecond)))
	c.Header("Retry-After", strconv.Itoa(wait))
	return apperr.New(apperr.TooMany, "This API key has sent too many requests. Send this one again in %d s, with the same Idempotency-Key.", wait)
}
