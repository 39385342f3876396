package webhook

import (
	"time"

	"cartd/cart/checkout/sqlledger"
)

// timeoutFilter distinguishes a queue that has outgrown the timeout from a receiver that hangs on some events. A lower limit
// helps the former, but would let the latter's events block all others. Only a queue first causes ever slower responses.
type timeoutFilter struct {
	fastest time.Duration // of the delivered orders
	slowAt  time.Time     // when a delivered order last came close to the timeout
}

// observe records an attempt, and reports whether it probably timed out in the receiver's queue.
func (f *timeoutFilter) observe(now time.Time, r result) bool {
	if r.sample.Kind != string(sqlledger.Completed) {
		return false
	}

	took := r.sample.Took
	if !r.outcome.Delivered {
		return took >= responseTimeout && now.Sub(f.slowAt) < time.Minute
	}

	if f.fastest == 0 || took < f.fastest {
		f.fastest = took
	}
	if took > max(responseTimeout/2, 2*f.fastest) {
		f.slowAt = now
	}
	return false
}
