// Package meter runs a load on a set of workers and measures it. [Engine.Run] collects and logs the measurements every
// second, stops the load early if a condition can no longer hold, and returns a result.
package meter

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/internal/base/program"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/progress"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/usage"
)

// Engine runs loads, and measures their latency and the processes' resource use.
type Engine struct {
	Servers endpoint.Servers
	Workers []driver.Worker
	MaxWait time.Duration       // a request that gets no free worker within this time is dropped
	Watched []usage.Source      // the server processes whose resource use is measured
	Lags    *Lags               // convergence lag of a concurrent verification; may be nil
	Logs    *Logs               // may be nil
	Stderr  io.Writer           // receives progress output
	Sleep   func(time.Duration) // waits until a request is due; nil uses a kernel timer
}

// Load describes the timing of one run.
type Load struct {
	Schedule driver.Schedule // a closed load uses only the duration and the count
	Closed   bool
	While    []result.Condition // the load stops as soon as one of these can no longer hold

	Title string                   // prefix of the progress line; may be empty
	Carts func() (done, all int64) // reports progress in carts; if nil, progress follows the schedule
}

// Forever is the duration to use for a load that ends when its work or its request count runs out.
const Forever = time.Duration(math.MaxInt64 / 4)

// errCannotHold stops a load whose condition can no longer hold. Run does not return it, because the verdicts report
// the failure.
var errCannotHold = errors.New("can no longer hold")

// Prepare checks that the servers are reachable and that the watched processes can be read. If Watched is nil, it looks
// for the server processes on this machine.
func (e *Engine) Prepare(ctx context.Context) error {
	if err := e.Servers.Check(ctx); err != nil {
		return err
	}
	for _, read := range e.Watched {
		if _, err := read(); err != nil {
			return err
		}
	}
	if e.Watched == nil && e.Servers.Dial == nil {
		e.Watched = usage.Listening(e.Servers.Targets())
	}
	return nil
}

// Run runs a load and returns its measurements. If ctx ends the load early, Run returns the partial result along with
// the error.
func (e *Engine) Run(ctx context.Context, l Load) (*result.Result, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	readUsage := usage.Watch(e.Watched)
	m := newMeter(l)
	m.lags = e.Lags
	m.logs = e.Logs
	m.giveUp = stop
	stopMeter := m.start()
	stopProgress := progress.Show(m, e.Stderr)
	err := e.send(ctx, l, m.recorder)
	stopProgress()
	stopMeter()

	r := m.result(e.Servers.Regions, err == nil)
	r.Targets = e.Servers.Targets()
	r.Connections = len(e.Workers)
	r.Processes = readUsage()
	r.Processes.Divide(r.Answered)
	r.Setup = e.setup(r.Processes)
	if err != nil {
		r.Stopped = err.Error()
	}
	if errors.Is(err, errCannotHold) {
		r.Lost = m.lost
		return r, nil
	}
	return r, err
}

func (e *Engine) send(ctx context.Context, l Load, r *driver.Recorder) error {
	switch {
	case l.Closed:
		return driver.Closed(ctx, upTo(l.Schedule.Count, e.Workers), l.Schedule.Duration(), r)
	case e.Sleep != nil:
		return driver.OpenWith(ctx, e.Workers, l.Schedule.Arrivals(), e.MaxWait, r, e.Sleep)
	}
	return driver.Open(ctx, e.Workers, l.Schedule.Arrivals(), e.MaxWait, r)
}

// upTo limits the workers to count requests in total. A count of 0 means no limit.
func upTo(count int64, workers []driver.Worker) (limited []driver.Worker) {
	for _, work := range workers {
		limited = append(limited, func(n uint64) driver.Outcome {
			if count > 0 && n >= uint64(count) {
				return driver.Outcome{End: true}
			}
			return work(n)
		})
	}
	return limited
}

// setup returns the setup entries that are common to all kinds of load.
func (e *Engine) setup(all usage.Processes) result.Setup {
	var versions []string
	for _, p := range all[1:] {
		if p.Version != "" {
			versions = append(versions, p.Version)
		}
	}
	slices.Sort(versions)
	return result.Setup{
		"cartload":         program.ThisBuild().Short(),
		"cartd":            cmp.Or(strings.Join(slices.Compact(versions), ", "), "unknown without --admin"),
		"machine":          usage.Machine(),
		"targets":          strconv.Itoa(len(e.Servers.Targets())),
		"protocol":         e.Servers.Protocol(),
		"durability-asked": cmp.Or(e.Servers.Header().Get("Cart-Durability"), "default"),
	}
}
