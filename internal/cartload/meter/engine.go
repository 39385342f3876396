// Package meter makes a load with the workers that it is given, and measures it: [Engine.Run] collects and logs each second, stops
// the load if a condition can no longer hold, and sums it up as a result.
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

// Engine has workers make requests, and measures them and what the processes needed.
type Engine struct {
	Servers endpoint.Servers
	Workers []driver.Worker
	MaxWait time.Duration       // after which a request is dropped that no worker was free for
	Watched []usage.Source      // the processes of the servers
	Lags    *Lags               // of the verification beside the load; or nil
	Logs    *Logs               // or nil
	Stderr  io.Writer           // for what is told meanwhile
	Sleep   func(time.Duration) // waits until a request is due; nil: a timer of the kernel
}

// Load says when requests are made.
type Load struct {
	Schedule driver.Schedule // of a closed load only the duration and the count matter
	Closed   bool
	While    []result.Condition // it stops as soon as one of these can no longer hold

	Title string                   // in the progress, or empty
	Carts func() (done, all int64) // how far it is, if it ends with its work; nil: with its schedule
}

// Forever is the duration of a load that ends with its work or its count.
const Forever = time.Duration(math.MaxInt64 / 4)

// errLost stops a load without being its error: the verdicts tell.
var errCannotHold = errors.New("can no longer hold")

// Prepare checks that the servers are there and can be watched. If none is named to be watched, it looks for them on this machine.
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

// Run makes a load and returns what was measured, also if ctx ended it, which is the error.
func (e *Engine) Run(ctx context.Context, l Load) (*result.Result, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	readUsage := usage.Watch(e.Watched)
	m := newMeter(l)
	m.lags, m.logs, m.giveUp = e.Lags, e.Logs, stop
	stopMeter := m.start()
	stopProgress := progress.Show(m, e.Stderr)
	err := e.send(ctx, l, m.recorder)
	stopProgress()
	stopMeter()

	r := m.result(e.Servers.Regions, err == nil)
	r.Targets, r.Connections, r.Processes = e.Servers.Targets(), len(e.Workers), readUsage()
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

// upTo returns workers that make so many requests together; 0 is any number.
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

// setup returns what any load records of its circumstances.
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
