package checker

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"time"

	"cartd/internal/base/retry"
)

// maxSilence is how long a stream may say nothing: a node sends a comment every 15 s.
const maxSilence = 20 * time.Second

// Follow has carts followed by their events, which tells how soon a write is seen elsewhere: in another region where there
// are several, and else at another node.
type Follow struct {
	Carts int // at a time; each takes one stream
	// Within is how long after the last write to a cart it is followed on for those that were not shown.
	Within time.Duration
	// Sighted is told of each write that was followed and acknowledged, from the goroutine of a client or a stream: at once
	// by several.
	Sighted func(Sighting)
}

// Sighting is a write that was acknowledged by one node, and followed at another one.
type Sighting struct {
	From, At     int       // the nodes, as numbered by Options
	Sent         time.Time // for the first time
	Acknowledged time.Time
	Shown        time.Time // by an event; zero is never
}

// follower follows one cart after the other, those that take each other's place.
type follower struct {
	*Run
	number int // of the carts
	region int // at whose nodes
	random *rand.Rand

	mu    sync.Mutex
	cart  *cart                // that is followed; nil while there is none
	open  bool                 // whether an event has shown it: nothing is a mark before
	node  int                  // that showed it last
	marks map[string]*Sighting // that lack an answer or an event, by SKU
	last  time.Time            // when there was a new one
}

// follow starts the followers. They are spread over the regions, and so are the carts that everybody writes to.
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

// follow returns when nothing more of a cart is to be seen.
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

// isDone reports whether all that was written to a cart was shown, or will not be. Then no more is expected.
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

// read reads the events of a cart until ctx ends. Where they end before, it goes on at another node of the region.
func (f *follower) read(ctx context.Context, c *cart) {
	last, node := "", -1
	for ctx.Err() == nil {
		if node = f.balancer.draw(f.balancer.regions[f.region], node, f.random); node >= 0 {
			last = f.stream(ctx, c, node, last)
		}
		retry.Sleep(ctx, retryDelay)
	}
}

// stream reads events of a cart from one node until they end. It is given the id of the last event, and returns that.
func (f *follower) stream(ctx context.Context, c *cart, node int, last string) string {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silence := time.AfterFunc(maxSilence, cancel)
	defer silence.Stop()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, f.options.Nodes[node].API()+c.path()+"/events", nil)
	if err != nil {
		return last
	}
	maps.Copy(q.Header, f.options.Header)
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
		return "" // the node may not have what that event told of: the next stream begins with what there is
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
		case "": // the end of an event, or a comment
			last = id
		}
	}
	return last
}

// shown notes the marks that an event shows.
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

// settle lets go of a mark that was both acknowledged and shown. Either may come first.
func (f *follower) reportIfCompleteLocked(sku string, s *Sighting) {
	if !s.Acknowledged.IsZero() && !s.Shown.IsZero() {
		delete(f.marks, sku)
		f.reportLocked(s)
	}
}

// tell tells of a write, unless it was acknowledged where it was followed.
func (f *follower) reportLocked(s *Sighting) {
	from, at := f.options.Nodes[s.From].Region, f.options.Nodes[s.At].Region
	if from != at || len(f.balancer.regions) == 1 && s.From != s.At {
		f.options.Follow.Sighted(*s)
	}
}

// mark returns the add of a line that nobody touches again: an event shows the write if and only if it has the line. Half of
// what clients do to a cart that is followed elsewhere are marks; of the rest it returns false.
func (cl *client) mark(c *cart) (change, bool) {
	f := cl.followers[c.number]
	if f == nil || !f.follows(c) || len(cl.balancer.regions) > 1 && f.region == cl.region(cl.number) || cl.random.IntN(2) > 0 {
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

// expect has a write looked for that is about to be sent, if it is a mark.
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

// heard tells what became of a write that may be expected.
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
		s.From, s.Acknowledged, f.last = a.Node, a.during().to, time.Now()
		f.reportIfCompleteLocked(sku, s)
	default:
		delete(f.marks, sku)
	}
}
