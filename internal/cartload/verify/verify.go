// Package verify adapts package checker to cartload. It runs clients that record a history of their writes, reports
// their progress, and converts the final audit into a result.
package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/cartload/display"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
)

// followed is the number of carts whose event streams are read to measure convergence lag.
const followed = 8

// Options configure a verification.
type Options struct {
	Duration    time.Duration
	Writes      int64 // stop early after this many acknowledged writes; 0 means no limit
	Clients     int
	Carts       int
	Rest        time.Duration // mean pause between a client's operations
	Timeout     time.Duration // limit for one attempt
	RetryFor    time.Duration
	FollowReady bool
	Converge    time.Duration // how long the targets may take to converge
	Seed        uint64        // 0 picks a random seed
}

// Verifier is a running verification.
type Verifier struct {
	Lags *meter.Lags // nil if there is only one target

	clients *checker.Run
	abort   context.CancelCauseFunc // aborts the requests in flight
	options Options
	began   time.Time
}

// Start creates the carts and starts the clients. ctx applies only to this setup, so that an interrupted run can still
// be audited. The caller must call Stop.
func Start(ctx context.Context, at endpoint.Servers, v Options) (w *Verifier, err error) {
	t := at.Transport(v.Clients)
	o := checker.Options{
		Carts: v.Carts, Clients: v.Clients, Rest: v.Rest, Seed: cmp.Or(v.Seed, rand.Uint64()), ReadFirst: true,
		FollowReady: v.FollowReady, Timeout: v.Timeout, Patience: v.RetryFor,
		Header: at.Header(), Dial: at.Dial, TLS: t.TLSClientConfig, Protocols: t.Protocols,
	}
	for _, r := range at.Regions {
		for _, target := range r.Targets {
			o.Nodes = append(o.Nodes, checker.Node{Name: target, Region: r.Name, API: func() string { return target }})
		}
	}
	w = &Verifier{options: v, began: time.Now()}
	if len(o.Nodes) > 1 {
		w.Lags = meter.NewLags(len(at.Regions))
		o.Follow = &checker.Follow{Carts: followed, Within: v.Converge, Sighted: w.Lags.Add}
	}

	running, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	w.abort = abort
	detach := w.abortOn(ctx)
	defer detach()

	w.clients, err = checker.Start(running, o)
	if err != nil {
		abort(err)
		return nil, endpoint.Advise(err)
	}
	return w, nil
}

// abortOn aborts the clients if ctx ends before detach is called.
func (w *Verifier) abortOn(ctx context.Context) (detach func() bool) {
	return context.AfterFunc(ctx, func() { w.abort(context.Cause(ctx)) })
}

// Stop aborts the clients and waits for them. It may be called more than once.
func (w *Verifier) Stop() {
	w.abort(nil)
	w.clients.Stop()
}

// Await blocks until the configured duration or number of writes is reached, or ctx ends.
func (w *Verifier) Await(ctx context.Context) {
	over := time.After(w.options.Duration)
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for w.options.Writes == 0 || w.clients.Totals().Acknowledged < w.options.Writes {
		select {
		case <-ticker.C:
		case <-over:
			return
		case <-ctx.Done():
			return
		}
	}
}

// Position returns the progress, in writes if there is a write limit and in seconds otherwise.
func (w *Verifier) Position() (done, all int64) {
	if w.options.Writes > 0 {
		return w.clients.Totals().Acknowledged, w.options.Writes
	}
	return int64(min(time.Since(w.began), w.options.Duration).Seconds()), int64(w.options.Duration.Seconds())
}

// Text summarizes the clients' work so far in one line.
func (w *Verifier) Text() string {
	t := w.clients.Totals()
	text := fmt.Sprintf("%s writes acknowledged, %s reads, %s retries, %s invalid or stale responses",
		display.Thousands(t.Acknowledged), display.Thousands(t.Reads),
		display.Thousands(display.Sum(t.Retries)), display.Thousands(t.Wrong-t.Unaccepted+t.Sessions))

	if t.Unaccepted > 0 {
		text += fmt.Sprintf(", %s requests not accepted", display.Thousands(t.Unaccepted))
	}
	return text
}

// Details returns a line about the convergence lag so far, if it is measured.
func (w *Verifier) Details() []string {
	if w.Lags == nil {
		return nil
	}
	return []string{"  " + w.Lags.Text()}
}

// Audit lets the clients finish their current operations, and compares the carts on all targets with the history. If
// ctx ends, it aborts them and returns no result.
func (w *Verifier) Audit(ctx context.Context) (*result.Verification, error) {
	detach := w.abortOn(ctx)
	defer detach()

	w.clients.Finish()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	auditing, cancel := context.WithTimeout(ctx, w.options.Converge)
	defer cancel()
	v := w.clients.Audit(auditing)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	t := w.clients.Totals()
	z := &result.Verification{
		Acknowledged: t.Acknowledged, ByPeers: t.ByPeers, Unknown: t.Unknown, Reads: t.Reads, Carts: t.Created, Retries: t.Retries,
		Lost: v.Lost, Resurfaced: v.Resurfaced, Doubled: v.Doubled, Sessions: v.Sessions, Wrong: v.Wrong, Unequal: v.Unequal,
		Converged: v.Converged.Seconds(), Findings: result.First(v.Findings), AllFindings: len(v.Findings),
		Unaccepted: int(t.Unaccepted), MissingUnits: v.MissingUnits, ExtraUnits: v.ExtraUnits,
		Diverged: v.Diverged, Unchecked: v.Unchecked, Uncompared: v.Uncompared, Unreachable: []result.Unreachable{},
	}
	for _, u := range v.Unreachable {
		z.Unreachable = append(z.Unreachable, result.Unreachable{Target: u.Node, Reason: u.Reason, Carts: u.Carts})
	}
	if w.Lags != nil {
		z.Lag = w.Lags.Sum()
	}
	return z, nil
}

// WriteHistory writes the history of all writes to a file.
func (w *Verifier) WriteHistory(path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(w.clients.WriteLedger(file), file.Close())
}
