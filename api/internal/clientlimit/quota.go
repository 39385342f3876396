package clientlimit

import (
	"net/netip"
	"time"

	"golang.org/x/time/rate"
)

// Quota limits how much of a resource each client address may use per period. Used capacity refills evenly. A nil Quota
// is unlimited.
//
// The quota is checked before a request and charged once the cost is known. Concurrent requests can therefore overdraw
// it, and it then takes correspondingly longer to refill.
type Quota struct {
	*byAddress[*rate.Limiter]
	capacity int
}

// NewQuota returns a Quota of maxCount units per period, or nil if maxCount is zero.
func NewQuota(maxCount int, period time.Duration) *Quota {
	if maxCount == 0 {
		return nil
	}
	newBucket := func() *rate.Limiter { return rate.NewLimiter(rate.Limit(float64(maxCount)/period.Seconds()), maxCount) }
	return &Quota{newByAddress(2*period, newBucket), maxCount} // two periods, to allow for an overdraft
}

// Wait returns how long the client must wait until n units are available, or 0 if they are available now.
func (q *Quota) Wait(client netip.Addr, n int, now time.Time) time.Duration {
	if q == nil || n == 0 {
		return 0
	}
	b := q.get(client, now)
	shortfall := max(float64(min(n, q.capacity))-b.TokensAt(now), 0)
	return time.Duration(shortfall / float64(b.Limit()) * float64(time.Second))
}

// Charge records that the client has used n units.
func (q *Quota) Charge(client netip.Addr, n int, now time.Time) {
	if q != nil && n > 0 {
		q.get(client, now).ReserveN(now, min(n, q.capacity))
	}
}
