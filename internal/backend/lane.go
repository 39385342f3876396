package backend

import (
	"time"

	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"

	"cartd/cart/rules"
)

// Lookups wait in one of five lanes, in ascending order of priority. Each lane has its own limits, so a flood in one
// does not delay the others.
const (
	unknownLane         = iota // calls with an item that is not known to be for sale, which may be made up
	knownLane                  // calls that refresh items that were for sale
	limitLane                  // calls of [Catalog.StartLimits]
	unknownCheckoutLane        // like unknownLane, for opening a checkout, which anonymous shoppers may do too
	knownCheckoutLane          // like knownLane, for opening a checkout
	lanes
)

var laneLimits = [lanes]laneLimit{
	unknownLane:         {requests: 8, perSecond: 100, waiters: 1024},
	knownLane:           {requests: 4, perSecond: 100, waiters: 512},
	limitLane:           {requests: 8, perSecond: rate.Inf, waiters: 768, separate: true},
	unknownCheckoutLane: {requests: 4, perSecond: 100, waiters: 256},
	knownCheckoutLane:   {requests: 8, perSecond: rate.Inf, waiters: 512},
}

type laneLimit struct {
	requests  int        // in flight
	perSecond rate.Limit // requests; beyond this rate, they carry more items instead
	waiters   int        // callers that are blocked in Fetch
	separate  bool       // items share a request only if more are queued than may be in flight
}

const (
	maxItems     = 100 // in one request
	requestBurst = 100 // requests that a lane may send before its rate applies
	// maxSharedRequest is the size in bytes up to which the lookups of different callers share a request. Otherwise one
	// shopper's long options, which the shop echoes, could make the response too large for everyone.
	maxSharedRequest = 96 << 10
	maxQueued        = 4 << 20 // estimated bytes of the lookups in one lane's queue
	lookupOverhead   = 256     // estimated bytes of a lookup without its texts
)

// lookup is a pending question about one item, which all callers that need the item share.
type lookup struct {
	key      string
	item     rules.Item
	queuedAt time.Time // when its first caller asked

	// Catalog.mu guards these fields.
	lane     int       // the highest lane whose queue has the lookup
	deadline time.Time // when its last caller gives up
	taken    bool      // no longer waiting in any queue
	forLimit bool      // a caller of StartLimits needs the item

	done     chan struct{} // closed once the result is set
	listing  rules.Listing
	probedAt time.Time // see entry.probedAt
	err      error
}

// batch is a list of at most maxItems lookups in one currency.
type batch struct {
	currency string
	lookups  []*lookup
	size     int        // estimated bytes
	span     trace.Span // of the first caller
	alone    bool       // never shares a request
}

func (b *batch) add(l *lookup) {
	b.lookups = append(b.lookups, l)
	b.size += lookupOverhead + 2*len(l.key) // the item has the same texts as the key
}

// canShare reports whether two batches may be sent in one request.
func (b *batch) canShare(other *batch) bool {
	fits := len(b.lookups)+len(other.lookups) <= maxItems && b.size+other.size <= maxSharedRequest
	return fits && b.currency == other.currency && !b.alone && !other.alone
}

// lane is a queue of lookups. Catalog.mu guards it.
type lane struct {
	limit   laneLimit
	pace    *rate.Limiter
	queue   []*batch
	size    int // of the queue, in estimated bytes
	senders int // running goroutines
	waiters int
}

func (l *lane) push(b *batch) {
	l.queue = append(l.queue, b)
	l.size += b.size
}

// take removes the oldest batch from the queue, with the later ones that fit into the same request. It never splits a
// batch, so that a cart of up to maxItems lines needs one request. It returns the lookups to send, which may be none, and
// those that all callers have given up on.
func (l *lane) take(now time.Time) (send batch, abandoned []*lookup) {
	separate := l.limit.separate && len(l.queue) <= l.limit.requests
	kept := l.queue[:0]
	for _, b := range l.queue {
		if len(send.lookups) == 0 {
			send.currency, send.span, send.alone = b.currency, b.span, b.alone
		} else if separate || !send.canShare(b) {
			kept = append(kept, b)
			continue
		}
		l.size -= b.size
		for _, q := range b.lookups {
			switch {
			case q.taken: // by another lane
			case now.Before(q.deadline):
				send.add(q)
			default:
				abandoned = append(abandoned, q)
			}
			q.taken = true
		}
	}
	clear(l.queue[len(kept):])
	l.queue = kept
	return send, abandoned
}
