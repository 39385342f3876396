package harness

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartd/api/client"
	"cartd/internal/base/retry"
)

const (
	// capacityClients keep a small cluster busy, and are too few to overload it.
	capacityClients = 48
	// attemptTimeout is how long a shopper waits for one response.
	attemptTimeout = 10 * time.Second
)

// RetryRule says how the shoppers of a [SteadyLoad] retry. The zero value is the Go client's default.
type RetryRule struct {
	// Patience is how long the Go client retries.
	Patience time.Duration
	// Browsers selects the browser client's rule instead; see [browser].
	Browsers bool
}

// SteadyLoad is shoppers who arrive at a fixed rate, however slowly the nodes respond. Half of them read an active cart of a
// [Filler], and half add to one. Each attempt goes to a random node.
type SteadyLoad struct {
	filler   *Filler
	balancer http.RoundTripper
	carts    []*filledCart
	patience time.Duration
	browsers []browser // empty with the Go client's rule

	requests      context.Context
	abortRequests context.CancelFunc
	stopArrivals  context.CancelFunc
	running       sync.WaitGroup

	mu       sync.Mutex
	writes   []steadyWrite // in the order of their starts
	lateness time.Duration
}

type steadyWrite struct {
	began   time.Time
	took    time.Duration // including retries
	outcome Outcome       // empty while the write is in progress
}

// NewSteadyLoad returns a load that has not started. The filler must be prepared. Each connection uses one of the dialers.
func (f *Filler) NewSteadyLoad(nodes []string, dialers []*net.Dialer, rule RetryRule) *SteadyLoad {
	balancer := newRandomBalancer(f, nodes, dialers)
	l := &SteadyLoad{
		filler:       f,
		balancer:     balancer,
		carts:        slices.Concat(f.short, f.long),
		patience:     rule.Patience,
		stopArrivals: func() {},
	}
	l.requests, l.abortRequests = context.WithCancel(f.t.Context())
	if rule.Browsers {
		l.browsers = newBrowsers(l)
	}

	f.t.Cleanup(func() {
		l.running.Wait() // the test's context is done
		balancer.close()
	})
	return l
}

// Capacity returns the requests per second that the nodes serve during d, to shoppers who wait for each response.
func (l *SteadyLoad) Capacity(ctx context.Context, d time.Duration) float64 {
	began := time.Now()
	var served atomic.Int64
	var clients sync.WaitGroup
	for range capacityClients {
		clients.Go(func() {
			for time.Since(began) < d && ctx.Err() == nil {
				if l.visit(ctx) == Acknowledged {
					served.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return float64(served.Load()) / time.Since(began).Seconds()
}

// SetRate sends rate shoppers per second until it is called again, or [SteadyLoad.Stop] is. Their requests are aborted when the
// test ends.
func (l *SteadyLoad) SetRate(rate float64) {
	l.stopArrivals()

	arrivals, cancel := context.WithCancel(l.requests)
	l.stopArrivals = cancel
	interval := time.Duration(float64(time.Second) / rate)

	l.running.Go(func() {
		for due := time.Now(); ; due = due.Add(interval) {
			if !retry.Sleep(arrivals, time.Until(due)) {
				l.noteLateness(time.Since(due)) // the shoppers who are overdue never arrive
				return
			}

			l.running.Go(func() {
				l.noteLateness(time.Since(due))
				l.arrive(l.requests)
			})
		}
	})
}

// Stop ends the arrivals, and waits for the requests in progress. If ctx is done first, it aborts them and returns an error.
func (l *SteadyLoad) Stop(ctx context.Context) error {
	l.stopArrivals()

	defer context.AfterFunc(ctx, l.abortRequests)()
	l.running.Wait()
	return ctx.Err()
}

func (l *SteadyLoad) noteLateness(late time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lateness = max(l.lateness, late)
}

// TakeLateness returns the longest time that a shopper has waited for the test's own process, since the previous call.
func (l *SteadyLoad) TakeLateness() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()

	longest := l.lateness
	l.lateness = 0
	return longest
}

func (l *SteadyLoad) arrive(ctx context.Context) {
	if len(l.browsers) == 0 {
		l.visit(ctx)
		return
	}

	b := &l.browsers[l.filler.intN(len(l.browsers))]
	if l.filler.intN(2) == 0 {
		b.read(ctx)
	} else {
		b.add(ctx)
	}
}

// visit reads or adds with the Go client.
func (l *SteadyLoad) visit(ctx context.Context) Outcome {
	cart := l.filler.pick(l.carts)
	if l.filler.intN(2) == 0 {
		return l.request(ctx, http.MethodGet, cart.path, nil)
	}

	write := l.beginWrite()
	skus, operations := l.filler.newLines(1, `"type":"add",`)
	outcome := l.request(ctx, http.MethodPost, cart.path+"/operations", strings.NewReader(`{"operations":`+operations+`}`))
	cart.record(skus, outcome)
	l.endWrite(write, outcome)
	return outcome
}

// beginWrite returns the new write's index.
func (l *SteadyLoad) beginWrite() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes = append(l.writes, steadyWrite{began: time.Now()})
	return len(l.writes) - 1
}

func (l *SteadyLoad) endWrite(i int, outcome Outcome) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes[i].took = time.Since(l.writes[i].began)
	l.writes[i].outcome = outcome
}

// request returns the outcome of the last attempt. Any problem but a 503 fails the test.
func (l *SteadyLoad) request(ctx context.Context, method, path string, body io.Reader) Outcome {
	f := l.filler
	r, err := http.NewRequestWithContext(ctx, method, "http://balancer"+path, body)
	if err != nil {
		f.t.Error(err)
		return NoResponse
	}
	r.Header.Set("Content-Type", "application/json")

	session := client.Session{HTTP: minimalClient{&http.Client{Transport: l.balancer, Timeout: attemptTimeout}}, Patience: l.patience}
	response, err := session.Do(r)
	if err == nil {
		_ = response.Body.Close() // the session has read it into memory
		return Acknowledged
	}

	problem, isProblem := errors.AsType[*client.Problem](err)
	if !isProblem {
		return NoResponse
	}
	if problem.Status != http.StatusServiceUnavailable {
		f.reportOnce.Do(func() { f.t.Errorf("%s %s: %v", method, path, err) })
	}
	return Outcome(strings.TrimPrefix(problem.Type, "/problems/"))
}

// minimalClient requests minimal responses to writes. A new session omits that preference, because it has no cart context.
type minimalClient struct{ *http.Client }

func (c minimalClient) Do(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodGet {
		r.Header.Set("Prefer", "return=minimal")
	}
	return c.Client.Do(r)
}

// WriteSummary describes the writes of a [SteadyLoad] that began in some period.
type WriteSummary struct {
	Outcomes Outcomes
	P90      time.Duration // of all these writes, with their retries
}

// Served returns the share of the writes that were acknowledged, or 0 if there were none.
func (s WriteSummary) Served() float64 {
	served := s.Outcomes[Acknowledged]
	return float64(served) / float64(max(1, served+s.Outcomes.Failed()))
}

// Writes waits until the writes that began in a period have ended, and summarizes them. If ctx is done first, those in
// progress count as [NoResponse].
func (l *SteadyLoad) Writes(ctx context.Context, from time.Time, length time.Duration) WriteSummary {
	to := from.Add(length)
	retry.Sleep(ctx, time.Until(to))

	inProgress := func(w steadyWrite) bool { return w.outcome == "" }
	writes := l.writesBetween(from, to)
	for slices.ContainsFunc(writes, inProgress) && retry.Sleep(ctx, 100*time.Millisecond) {
		writes = l.writesBetween(from, to)
	}

	summary := WriteSummary{Outcomes: make(Outcomes)}
	var durations []time.Duration
	for _, w := range writes {
		summary.Outcomes[cmp.Or(w.outcome, NoResponse)]++
		durations = append(durations, cmp.Or(w.took, time.Since(w.began)))
	}
	if len(durations) > 0 {
		slices.Sort(durations)
		summary.P90 = durations[len(durations)*9/10]
	}
	return summary
}

func (l *SteadyLoad) writesBetween(from, to time.Time) []steadyWrite {
	l.mu.Lock()
	defer l.mu.Unlock()

	byStart := func(w steadyWrite, at time.Time) int { return w.began.Compare(at) }
	first, _ := slices.BinarySearchFunc(l.writes, from, byStart)
	end, _ := slices.BinarySearchFunc(l.writes, to, byStart)

	writes := slices.Clone(l.writes[first:end])
	for i, w := range writes {
		if len(l.browsers) > 0 && cmp.Or(w.took, time.Since(w.began)) > maxBrowserWrite {
			writes[i].outcome = TooLate
		}
	}
	return writes
}
