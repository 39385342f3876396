// Package replay sends a shop's invoices as carts. [New] reads the files once to find bad rows (dataset.go). In [Replay.Run] each
// invoice becomes a cart (cashier.go), through a client that repeats a command until it is acknowledged or refused (client.go). Then
// every cart is read back (readback.go) and compared with what its rows alone say it must hold (model.go).
package replay

import (
	"context"
	"fmt"
	"iter"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
)

// Options say what is replayed, and how.
type Options struct {
	Files       []string
	Concurrency int           // carts at a time
	Rate        float64       // of requests, a second; 0: as fast as answers come
	Timeout     time.Duration // of an attempt
	RetryFor    time.Duration
	Context     bool // echo Cart-Context
	FollowReady bool
	Converge    time.Duration // that other regions have to show what one has
}

// Replay sends files to cartd as carts and reads them back. Its counters may be read while it runs.
type Replay struct {
	Options
	client  *client
	regions []endpoint.Region
	size    size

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
	mismatches []result.Mismatch
}

// size is what the files hold.
type size struct {
	carts, operations int
	skipped           skips
	countries         []string // each once, in the order in which they appear
}

// replayed is a cart that was sent to its last row, and what it must show.
type replayed struct {
	invoice invoice          // without its rows
	region  *endpoint.Region // that it entered at
	handle  *cartHandle
	want    *expected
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

// New reads the files once, and refuses those that have a bad row.
func New(ctx context.Context, o Options) (*Replay, error) {
	size, err := measure(ctx, o.Files)
	if err != nil {
		return nil, err
	}
	return &Replay{Options: o, size: size}, nil
}

// Run sends every invoice to the servers of an engine, and then compares every cart that was sent whole. The error is nil also if
// commands were refused or carts differ: the result tells.
func (r *Replay) Run(ctx context.Context, e meter.Engine) (*result.Result, error) {
	ctx, r.stop = context.WithCancelCause(ctx)
	defer r.stop(nil)
	transport := e.Servers.Transport(r.Concurrency)
	defer transport.CloseIdleConnections()
	r.regions = e.Servers.Regions
	r.client = newClient(transport, e.Servers.Targets(), r.Timeout, r.RetryFor, r.Context)
	r.client.api.Header = e.Servers.Header()
	if r.FollowReady {
		stop := r.client.followReadiness(ctx)
		defer stop()
	}
	sent, err := r.send(ctx, e)
	var reading result.Latency
	if err == nil {
		reading, err = r.verify(ctx, e)
	}
	if err != nil {
		sent.Stopped = err.Error()
	}
	sent.Replay = r.report()
	sent.Replay.Reading = reading
	return sent, err
}

// send makes carts of all invoices.
func (r *Replay) send(ctx context.Context, e meter.Engine) (*result.Result, error) {
	var done func()
	r.invoices, done = iter.Pull2(r.all())
	defer done()
	for range r.Concurrency {
		c := &invoiceSender{Replay: r}
		e.Workers = append(e.Workers, func(uint64) driver.Outcome { return c.do(ctx) })
	}
	e.MaxWait = meter.Forever
	stage := driver.Stage{From: r.Rate, To: r.Rate, For: meter.Forever}
	sent, err := e.Run(ctx, meter.Load{
		Schedule: driver.Schedule{Stages: []driver.Stage{stage}}, Closed: r.Rate == 0, Title: "sending",
		Carts: func() (int64, int64) { return r.carts.Load() + r.givenUp.Load(), int64(r.size.carts) },
	})
	r.sent = time.Now()
	sent.Carts = int(r.carts.Load())
	sent.Setup["mix"] = fmt.Sprintf("%d rows of %d invoices", r.size.operations, r.size.carts)
	if r.Rate > 0 {
		stage.For = time.Duration(math.Ceil(1000*float64(sent.Requests)/r.Rate)) * time.Millisecond
		sent.Stages = []string{stage.String()}
	}
	return sent, err
}

// all returns the invoices of all files.
func (r *Replay) all() iter.Seq2[invoice, error] {
	return func(yield func(invoice, error) bool) {
		for _, path := range r.Files {
			for inv, err := range openInvoices(path, skips{}) { // measure has counted them
				if !yield(inv, err) {
					return
				}
			}
		}
	}
}

// next returns the next invoice, and false where there is none, or none can be read, which ends the run.
func (r *Replay) next() (invoice, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	inv, err, ok := r.invoices()
	if err != nil {
		r.stop(err)
	}
	return inv, ok && err == nil
}
