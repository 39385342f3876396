package clientlimit

import (
	"net/netip"
	"time"

	"golang.org/x/time/rate"
)

// Rate limits the request rate of each client address.
type Rate struct {
	*byAddress[*rate.Limiter]
}

// NewRate returns a Rate that allows each address perSecond requests per second, with the given burst.
func NewRate(perSecond, burst int) *Rate {
	refill := time.Duration(burst) * time.Second / time.Duration(perSecond)
	newBucket := func() *rate.Limiter { return rate.NewLimiter(rate.Limit(perSecond), burst) }
	return &Rate{newByAddress(refill, newBucket)}
}

// Take removes one token from the client's bucket and returns the number of tokens left. ok is false if the bucket was
// empty.
func (l *Rate) Take(client netip.Addr, now time.Time) (left int, ok bool) {
	b := l.get(client, now)
	ok = b.AllowN(now, 1)
	return max(int(b.TokensAt(now)), 0), ok
}
