package harness

import (
	"context"
	"crypto/rand"
	mathrand "math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"

	"cartd/cart/rules"
	"cartd/internal/base/retry"
)

const (
	// browsersPerCart makes more browsers than small nodes can queue.
	browsersPerCart = 4
	// maxBrowserWrite is how long a browser's write may take, and still count as served.
	maxBrowserWrite = 30 * time.Second
)

// These are from clients/js/src/request.ts and sender.ts.
const (
	minBrowserBackoff, maxBrowserBackoff = 250 * time.Millisecond, 10 * time.Second
	maxBrowserTimeout                    = time.Minute
)

// browser sends as the browser client does. It has one request in flight, and never gives up. Adds that wait for that request
// then go in one batch, whose response also serves as a read.
type browser struct {
	load *SteadyLoad
	cart *filledCart

	mu      sync.Mutex
	writes  []int // that have not been sent
	stale   bool  // a read is due
	sending bool
}

func newBrowsers(l *SteadyLoad) []browser {
	browsers := make([]browser, browsersPerCart*len(l.carts))
	for i := range browsers {
		browsers[i].load = l
		browsers[i].cart = l.carts[i%len(l.carts)]
	}
	return browsers
}

func (b *browser) read(ctx context.Context) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.stale = true
	b.sendAllLocked(ctx)
}

func (b *browser) add(ctx context.Context) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.writes = append(b.writes, b.load.beginWrite())
	b.sendAllLocked(ctx)
}

// sendAllLocked sends requests until none is due, unless another call is doing so. It releases b.mu during each request.
func (b *browser) sendAllLocked(ctx context.Context) {
	if b.sending {
		return
	}

	b.sending = true
	for b.stale || len(b.writes) > 0 {
		batch := b.writes[:min(len(b.writes), rules.MaxOperations)]
		b.writes = b.writes[len(batch):]
		b.stale = false

		b.mu.Unlock()
		b.send(ctx, batch)
		b.mu.Lock()
	}
	b.sending = false
}

// send sends a batch of writes, or a read if the batch is empty.
func (b *browser) send(ctx context.Context, batch []int) {
	if len(batch) == 0 {
		b.insist(ctx, http.MethodGet, b.cart.path, "")
		return
	}

	skus, operations := b.load.filler.newLines(len(batch), `"type":"add",`)
	outcome := b.insist(ctx, http.MethodPost, b.cart.path+"/operations", `{"operations":`+operations+`}`)
	b.cart.record(skus, outcome)
	for _, write := range batch {
		b.load.endWrite(write, outcome)
	}
}

// insist repeats a request until it succeeds or ctx is done. Any problem but a 503 fails the test.
func (b *browser) insist(ctx context.Context, method, path, body string) Outcome {
	f := b.load.filler
	header := http.Header{"Content-Type": {"application/json"}}
	if method == http.MethodPost {
		header.Set("Idempotency-Key", rand.Text())
		header.Set("Prefer", "return=minimal")
	}

	backoff := minBrowserBackoff
	timeout := attemptTimeout
	for {
		a, err := sendOnce(ctx, &http.Client{Transport: b.load.balancer, Timeout: timeout}, method, "http://balancer"+path, body, header)
		outcome := outcomeOf(a, err)
		if outcome == Acknowledged {
			return outcome
		}
		if err == nil && a.Status != http.StatusServiceUnavailable {
			f.reportOnce.Do(func() { f.t.Errorf("%s %s: got %d %s, want success or 503", method, path, a.Status, a.Body) })
			return outcome
		}

		seconds, _ := strconv.Atoi(a.Header.Get("Retry-After")) // 0 without the header
		delay := time.Duration(seconds)*time.Second + mathrand.N(time.Second)
		if seconds == 0 {
			delay = backoff - mathrand.N(backoff/2)
			backoff = min(2*backoff, maxBrowserBackoff)
			timeout = min(timeout+attemptTimeout, maxBrowserTimeout)
		}
		if !retry.Sleep(ctx, delay) {
			return outcome
		}
	}
}
