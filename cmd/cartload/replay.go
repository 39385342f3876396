package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"cartd/api"
	"cartd/internal/loadgen"
)

// replay sends files to cartd as carts and reads them back. Its counters may be read while it runs.
type replay struct {
	client   *client
	regions  []region
	converge time.Duration // that other regions have to show what one has
	files    []string
	size     size
	rate     float64 // of requests, a second; 0: as fast as answers come

	stop     context.CancelCauseFunc
	carts    atomic.Int64 // replayed to their last row
	givenUp  atomic.Int64 // carts with a command that was not acknowledged
	readBack atomic.Int64 // reads compared
	sent     time.Time    // when the last answer came

	mu         sync.Mutex // guards what follows
	invoices   func() (invoice, error, bool)
	done       []replayed
	late       int           // reads in other regions that had to be repeated
	lag        time.Duration // from the last answer until the last of those was as it is to be
	failures   []string      // what was refused or not acknowledged, in words
	mismatches []mismatch
}

// size is what the files hold.
type size struct {
	carts, operations int
	skipped           skips
	countries         []string // each once, in the order in which they appear
}

// replayed is a cart that was sent to its last row, and what it must show.
type replayed struct {
	invoice invoice // without its rows
	region  *region // that it entered at
	handle  *cartHandle
	want    *expected
}

// mismatch is one way in which a cart is not what its file says.
type mismatch struct {
	File    string `json:"file"`
	Invoice string `json:"invoice"`
	Cart    string `json:"cart"`
	Region  string `json:"region,omitempty"` // of the target
	Target  string `json:"target"`
	What    string `json:"what"`
}

func (m mismatch) String() string {
	at := m.Target
	if m.Region != "" {
		at = m.Region + ", " + at
	}
	return fmt.Sprintf("%s invoice %s, cart %s at %s: %s", m.File, m.Invoice, m.Cart, at, m.What)
}

// measure reads the files without sending anything, so that a bad row in the last one does not leave
// half a replay behind.
func measure(ctx context.Context, files []string) (size, error) {
	s := size{skipped: skips{}}
	for _, path := range files {
		for inv, err := range openInvoices(path, s.skipped) {
			if err != nil {
				return s, err
			}
			if ctx.Err() != nil {
				return s, context.Cause(ctx)
			}
			s.carts++
			s.operations += len(inv.rows)
			if !slices.Contains(s.countries, inv.country) {
				s.countries = append(s.countries, inv.country)
			}
		}
	}
	return s, nil
}

// forever is longer than any replay.
const forever = time.Duration(math.MaxInt64 / 4)

// run sends every invoice and then compares every cart that was sent whole, with so many workers. The error is nil also where
// commands were refused or carts differ: the result tells.
func (r *replay) run(ctx context.Context, e engine, workers int) (*result, error) {
	ctx, r.stop = context.WithCancelCause(ctx)
	defer r.stop(nil)
	result, err := r.send(ctx, e, workers)
	if result == nil {
		return nil, err
	}
	var reading latency
	if err == nil {
		reading, err = r.verify(ctx, e, workers)
	}
	if err != nil {
		result.Stopped = err.Error()
	}
	result.Replay = r.report()
	result.Replay.Reading = reading
	return result, err
}

// send makes carts of all invoices.
func (r *replay) send(ctx context.Context, e engine, workers int) (*result, error) {
	var done func()
	r.invoices, done = iter.Pull2(r.all())
	defer done()
	for range workers {
		c := &cashier{replay: r}
		e.workers = append(e.workers, func(uint64) loadgen.Outcome { return c.do(ctx) })
	}
	e.patience = forever
	m := newMeter(0, "sending")
	m.unit = "carts"
	m.course = func() (int64, int64) { return r.carts.Load() + r.givenUp.Load(), int64(r.size.carts) }
	stage := loadgen.Stage{From: r.rate, To: r.rate, For: forever}
	result, err := e.load(ctx, m, loadgen.Schedule{Stages: []loadgen.Stage{stage}}, r.rate == 0)
	r.sent = time.Now()
	if result == nil {
		return nil, err
	}
	result.Carts = int(r.carts.Load())
	if r.rate > 0 {
		stage.For = m.took.Round(time.Millisecond)
		result.Stages = []string{stage.String()}
	}
	return result, err
}

// verify reads every cart back from every target and compares it, and returns how long that took for each.
func (r *replay) verify(ctx context.Context, e engine, workers int) (latency, error) {
	for range workers {
		e.workers = append(e.workers, func(n uint64) loadgen.Outcome { return r.check(ctx, n) })
	}
	e.servers, e.logs = nil, nil
	m := newMeter(0, "reading back")
	m.unit = "carts"
	m.course = func() (int64, int64) { return r.readBack.Load(), r.carts.Load() * int64(len(e.targets)) }
	result, err := e.load(ctx, m, loadgen.Schedule{Stages: []loadgen.Stage{{For: forever}}}, true)
	if result == nil {
		return latency{}, err
	}
	return result.All, err
}

// all returns the invoices of all files.
func (r *replay) all() iter.Seq2[invoice, error] {
	return func(yield func(invoice, error) bool) {
		for _, path := range r.files {
			for inv, err := range openInvoices(path, skips{}) { // measure has counted them
				if !yield(inv, err) {
					return
				}
			}
		}
	}
}

// next returns the next invoice, and false where there is none, or none can be read, which ends the run.
func (r *replay) next() (invoice, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	inv, err, ok := r.invoices()
	if err != nil {
		r.stop(err)
	}
	return inv, ok && err == nil
}

// cashier makes a cart of one invoice after the other, a request at a time. A row that is refused changes nothing and the next
// one follows; after one that was not acknowledged nobody knows what the cart holds, so it is given up.
type cashier struct {
	*replay
	invoice invoice
	row     int         // that comes next
	cart    *cartHandle // of the invoice; nil: there is none yet
}

func (c *cashier) do(ctx context.Context) loadgen.Outcome {
	if c.cart == nil {
		inv, ok := c.next()
		if !ok {
			return loadgen.Outcome{End: true}
		}
		c.invoice, c.row = inv, 0
		cart, err := c.client.create(ctx, c.enters(inv.country).targets)
		if err != nil {
			return c.failed(visitCreate, err)
		}
		c.cart = cart
		return loadgen.Outcome{Kind: visitCreate}
	}
	row := c.invoice.rows[c.row]
	c.row++
	kind := visitAdd
	if row.quantity < 0 {
		kind = visitDecrement
	}
	outcome := loadgen.Outcome{Kind: kind}
	if err := sendRow(ctx, c.cart, row); err != nil {
		outcome = c.failed(kind, err)
	}
	if c.cart != nil && c.row == len(c.invoice.rows) {
		c.finish()
	}
	return outcome
}

// failed notes what became of a request. With that a cart may end, and the run with what is not about that cart.
func (c *cashier) failed(kind int, err error) loadgen.Outcome {
	outcome, ofOneRequest := outcomeOf(kind, err)
	if !ofOneRequest {
		c.stop(err)
		c.cart = nil
		return outcome
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.invoice.rows[max(0, c.row-1)]
	c.failures = append(c.failures, fmt.Sprintf("%s:%d invoice %s: %v", c.invoice.file, at.line, c.invoice.number, err))
	var refused *refusal
	if kind == visitCreate || !errors.As(err, &refused) {
		c.givenUp.Add(1)
		c.cart = nil
	}
	return outcome
}

// finish keeps a cart that was sent whole, to be read back.
func (c *cashier) finish() {
	inv := c.invoice
	c.carts.Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.done = append(c.done, replayed{
		invoice: invoice{file: inv.file, number: inv.number, country: inv.country},
		region:  c.enters(inv.country),
		handle:  c.cart,
		want:    expect(inv.rows),
	})
	c.cart = nil
}

// outcomeOf returns what a request came to, and whether err is about that request alone, so that others may do better.
func outcomeOf(kind int, err error) (o loadgen.Outcome, ofOneRequest bool) {
	var refused *refusal
	var lost *unacknowledged
	switch {
	case errors.Is(err, errNoAnswer):
	case errors.As(err, &refused):
		return loadgen.Outcome{Kind: kind, Problem: refused.problem}, true
	case errors.As(err, &lost):
		return loadgen.Outcome{Kind: kind, Problem: "not acknowledged", Late: true}, true
	}
	return loadgen.Outcome{End: true}, false
}

// enters returns the region that takes the invoices of a country.
func (r *replay) enters(country string) *region {
	return &r.regions[max(0, slices.Index(r.size.countries, country))%len(r.regions)]
}

// sendRow sends one row. Its line number is its key: keys count per cart.
func sendRow(ctx context.Context, h *cartHandle, r row) error {
	key := "row-" + strconv.Itoa(r.line)
	if r.quantity < 0 {
		return h.decrement(ctx, key, r.sku, int(-r.quantity))
	}
	quantity := int(r.quantity)
	item := api.LineItemAdd{
		SKU:       r.sku,
		Quantity:  &quantity,
		UnitPrice: &api.Money{Amount: r.price, Currency: currency},
	}
	if r.title != "" {
		item.Title = &r.title
	}
	return h.add(ctx, key, item)
}

// check reads a cart from a target, and compares it: n counts the carts, and for each the targets of all regions.
func (r *replay) check(ctx context.Context, n uint64) loadgen.Outcome {
	targets := uint64(len(r.client.targets))
	if n >= uint64(len(r.done))*targets {
		return loadgen.Outcome{End: true}
	}
	c, target := r.done[n/targets], r.client.targets[n%targets]
	at := &r.regions[slices.IndexFunc(r.regions, func(z region) bool { return slices.Contains(z.targets, target) })]
	handle := *c.handle // others read the same cart
	c.handle = &handle
	if at != c.region {
		r.awaitCart(ctx, c, target)
	}
	shown, err := c.handle.read(ctx, target)
	outcome := loadgen.Outcome{Kind: visitBrowse}
	var wrong []string
	if err == nil {
		wrong = c.want.compare(shown)
	} else {
		var ofOneRequest bool
		if outcome, ofOneRequest = outcomeOf(visitBrowse, err); !ofOneRequest {
			r.stop(err)
			return outcome
		}
		wrong = []string{err.Error()} // a cart that cannot be read is a mismatch
	}
	r.readBack.Add(1)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, what := range wrong {
		r.mismatches = append(r.mismatches, mismatch{
			File: c.invoice.file, Invoice: c.invoice.number, Cart: c.handle.id, Region: at.name, Target: target, What: what,
		})
	}
	return outcome
}

// glanceEvery is the pause between two looks for a cart that has not arrived in another region.
const glanceEvery = 20 * time.Millisecond

// awaitCart returns when a target of another region than the cart's shows it as it is to be, or when the time for that
// is over.
func (r *replay) awaitCart(ctx context.Context, c replayed, target string) {
	for first := true; ; first = false {
		shown := c.handle.glance(ctx, target)
		lag := time.Since(r.sent)
		switch {
		case shown != nil && len(c.want.compare(shown)) == 0:
			if !first {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.late++
				r.lag = max(r.lag, lag)
			}
			return
		case lag >= r.converge || sleep(ctx, glanceEvery) != nil:
			return
		}
	}
}
