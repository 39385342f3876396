package checker

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/cartclient"
)

// maxSilence is how long a stream may be silent before it is reopened. A node sends a keep-alive comment every 15 s.
const maxSilence = 20 * time.Second

// Follow configures the measurement of convergence lag. The checker reads carts' event streams to find out when a write
// becomes visible in another region, or at another node if there is only one region.
type Follow struct {
	Carts int // number of carts followed at a time, with one stream each
	// Within is how long after a cart's last write the checker keeps waiting for writes that have not appeared.
	Within time.Duration
	// Sighted is called once for each followed write that was acknowledged. Client and stream goroutines call it
	// concurrently.
	Sighted func(Sighting)
}

// Sighting records when a write that one node acknowledged became visible at another node.
type Sighting struct {
	From, At     int       // indexes in Options.Nodes of the acknowledging and the observing node
	Sent         time.Time // start of the first attempt
	Acknowledged time.Time
	Shown        time.Time // arrival of the first event with the write; zero if none arrived
}

// follower reads the event stream of the cart with a given number, and then of each cart that replaces it.
type follower struct {
	*Run
	number int // cart number
	region int // index of the region whose nodes serve the stream
	random *rand.Rand

	mu    sync.Mutex
	cart  *cart                // the cart being followed, or nil
	open  bool                 // whether the first event has arrived; no marker is tracked before that
	node  int                  // node that sent the last event
	marks map[string]*Sighting // markers waiting for their acknowledgement or their event, by SKU
	last  time.Time            // when a marker was last sent or acknowledged
}

// follow starts the followers. They follow only shared carts, and are spread evenly over the regions.
func (r *Run) follow() {
	o := r.options.Follow
	if o == nil || len(r.options.Nodes) < 2 {
		return
	}
	for i := range r.carts {
		if len(r.followers) == o.Carts {
			return
		}
		if isOwned(i) {
			continue
		}
		n := len(r.followers)
		f := &follower{Run: r, number: i, region: n % len(r.balancer.regions), random: rand.New(rand.NewPCG(r.options.Seed, 1<<32+uint64(n)))}
		r.followers[i] = f
		r.following.Go(f.run)
	}
}

func (f *follower) run() {
	var c *cart
	for f.stopping.Err() == nil {
		if next := f.Run.cart(f.number); next != c {
			c = next
			f.follow(c)
		}
		retry.Sleep(f.running, pollInterval)
	}
}

// follow reads the events of c until no more are expected.
func (f *follower) follow(c *cart) {
	f.mu.Lock()
	f.cart, f.open = c, false
	f.mu.Unlock()
	ctx, cancel := context.WithCancel(f.running)
	var reading sync.WaitGroup
	reading.Go(func() { f.read(ctx, c) })
	for !f.isDone(c) {
		retry.Sleep(f.running, pollInterval/10)
	}
	cancel()
	reading.Wait()
}

// isDone reports whether c takes no more writes and all its markers have appeared or timed out. If so, it reports the
// markers that never appeared and stops tracking c.
func (f *follower) isDone(c *cart) bool {
	if f.running.Err() == nil && f.stopping.Err() == nil && !c.isFull() {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running.Err() == nil && len(f.marks) > 0 && time.Since(f.last) < f.options.Follow.Within {
		return false
	}
	for _, s := range f.marks {
		if f.running.Err() == nil && !s.Acknowledged.IsZero() {
			s.At = f.node
			f.reportLocked(s)
		}
	}
	f.cart, f.marks = nil, nil
	return true
}

// read reads the events of c until ctx ends. If a stream breaks, it resumes at another node of the follower's region.
func (f *follower) read(ctx context.Context, c *cart) {
	last, node := "", -1
	for ctx.Err() == nil {
		node = f.balancer.draw(f.balancer.regions[f.region], node, f.random)
		if node >= 0 {
			last = f.stream(ctx, c, node, last)
		}
		retry.Sleep(ctx, retryDelay)
	}
}

// stream reads events from one node until the stream ends. It resumes after the event id last, and returns the id of
// the last complete event.
func (f *follower) stream(ctx context.Context, c *cart, node int, last string) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(maxSilence, cancel)
	defer silence.Stop()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, f.options.Nodes[node].API()+c.path()+"/events", nil)
	if err != nil {
		return last
	}
	cartclient.SetHeaders(q, f.options.Header)
	q.Header.Set("Cart-Token", c.token)
	if last != "" {
		q.Header.Set("Last-Event-ID", last)
	}
	response, err := f.api.HTTP.Do(q)
	if err != nil {
		return last
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "" // the node may not have that event yet, so start the next stream from a snapshot
	}
	id := last
	lines := bufio.NewScanner(response.Body)
	lines.Buffer(nil, maxResponse)
	for lines.Scan() {
		silence.Reset(maxSilence)
		name, value, _ := bytes.Cut(lines.Bytes(), []byte(":"))
		switch string(name) {
		case "id":
			id = strings.TrimPrefix(string(value), " ")
		case "data":
			f.handleEvent(c, node, value)
		case "": // a comment, or the blank line that ends an event
			last = id
		}
	}
	return last
}

// handleEvent records the arrival time of each pending marker that an event contains.
func (f *follower) handleEvent(c *cart, node int, data []byte) {
	now := time.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.cart != c {
		return
	}
	f.open, f.node = true, node
	for sku, s := range f.marks {
		if s.Shown.IsZero() && bytes.Contains(data, []byte(`"`+sku+`"`)) {
			s.Shown, s.At = now, node
			f.reportIfCompleteLocked(sku, s)
		}
	}
}

// reportIfCompleteLocked reports and forgets a marker once it has been both acknowledged and seen, which may happen in
// either order. f.mu must be held.
func (f *follower) reportIfCompleteLocked(sku string, s *Sighting) {
	if !s.Acknowledged.IsZero() && !s.Shown.IsZero() {
		delete(f.marks, sku)
		f.reportLocked(s)
	}
}

// reportLocked passes s to the Sighted callback, unless the write was observed in the region that acknowledged it. With
// only one region, it compares nodes instead. f.mu must be held.
func (f *follower) reportLocked(s *Sighting) {
	from, at := f.options.Nodes[s.From].Region, f.options.Nodes[s.At].Region
	otherNodeOfOnlyRegion := len(f.balancer.regions) == 1 && s.From != s.At
	if from != at || otherNodeOfOnlyRegion {
		f.options.Follow.Sighted(*s)
	}
}

// mark decides whether the client's next operation on c is a marker, and returns the change if so. A marker adds a line
// that is never touched again, so an event includes the write if and only if it has the line. Markers make up half of
// the operations on a cart that is followed in another region, or in the only region.
func (cl *client) mark(c *cart) (change, bool) {
	f := cl.followers[c.number]
	if f == nil || !f.follows(c) {
		return change{}, false
	}
	followedInOwnRegion := len(cl.balancer.regions) > 1 && f.region == cl.region(cl.number)
	if followedInOwnRegion || cl.random.IntN(2) > 0 {
		return change{}, false
	}
	return change{add, fmt.Sprintf("%s%d-%d", markPrefix, cl.number, cl.operations.Add(1)), cl.units()}, true
}

func (f *follower) follows(c *cart) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cart == c && f.open
}

func isMark(w *write) bool {
	return len(w.changes) > 0 && strings.HasPrefix(w.changes[0].SKU, markPrefix)
}

// markSending starts tracking w if it is a marker. Call it before w is sent.
func (r *Run) markSending(c *cart, w *write) {
	f := r.followers[c.number]
	if f == nil || !isMark(w) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.cart != c || !f.open {
		return
	}
	if f.marks == nil {
		f.marks = make(map[string]*Sighting)
	}
	f.marks[w.changes[0].SKU], f.last = &Sighting{Sent: w.took.from}, time.Now()
}

// markSettled records the outcome of w if it is a tracked marker. A marker that was not acknowledged is dropped.
func (r *Run) markSettled(c *cart, w *write, a response) {
	f := r.followers[c.number]
	if f == nil || !isMark(w) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	sku := w.changes[0].SKU
	s := f.marks[sku]
	switch {
	case s == nil:
	case w.outcome == acknowledged:
		s.From = a.Node
		s.Acknowledged = a.during().to
		f.last = time.Now()
		f.reportIfCompleteLocked(sku, s)
	default:
		delete(f.marks, sku)
	}
}
