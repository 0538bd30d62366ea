package storefront

import (
	"net/netip"
	"time"

	"github.com/gin-gonic/gin"
	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
)

// limits bound what strangers make this process do.
type limits struct {
	networks buckets // forms from one network, which may be a whole office
	sites    buckets // forms from one IPv6 site, which has 65,536 networks
	// returns are looks at a payment because its shopper is back. There is a second one
	// at once for whoever came back too early.
	returns buckets
}

func newLimits() limits {
	return limits{networks: newBuckets(60, time.Second), sites: newBuckets(240, 500*time.Millisecond), returns: newBuckets(2, 5*time.Second)}
}

// limitForms refuses a form when too many come from one network: each may make an order
// and ask the provider about a card. A private address is that of a proxy which nobody
// named as trusted, and stands for everybody.
func (s *Storefront) limitForms(c *gin.Context) error {
	address, err := netip.ParseAddr(c.ClientIP())
	if err != nil || address.IsLoopback() || address.IsPrivate() {
		return nil
	}
	network, site := auth.Networks(address.String())
	if s.limits.networks.take(network) && s.limits.sites.take(site) {
		return nil
	}
	c.Header("Retry-After", "2")
	return apperr.New(apperr.TooMany, "Too much came from your connection at once, so this was not used and nothing was changed. "+
		"Go back and press the button again in 2 seconds. You will not be charged twice.")
}

// buckets say how often something may be done, for each name: burst times at once and
// then once each interval. Each process counts for itself.
type buckets struct {
	burst    int
	interval time.Duration
	of       *lru.Cache[string, *rate.Limiter]
}

// mostBuckets are kept, those that were used last: a few megabytes.
const mostBuckets = 1 << 14

func newBuckets(burst int, interval time.Duration) buckets {
	of, err := lru.New[string, *rate.Limiter](mostBuckets)
	if err != nil {
		panic(err) // only a size below one is refused
	}
	return buckets{burst, interval, of}
}

// take says whether it may be done now, and counts it if so.
func (b buckets) take(name string) bool {
	bucket, known := b.of.Get(name)
	if !known {
		bucket = rate.NewLimiter(rate.Every(b.interval), b.burst)
		if first, known, _ := b.of.PeekOrAdd(name, bucket); known {
			bucket = first // somebody else's, who came at the same time
		}
	}
	return bucket.Allow()
}
