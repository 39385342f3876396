package backend

import (
	"log/slog"
	"sync"
	"time"

	"cartd/cart"
)

// logEvery is the minimum interval between an endpoint's log lines of one kind.
const logEvery = 10 * time.Second

var latencyBounds = [...]time.Duration{
	5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond,
	250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second, 5 * time.Second,
}

// Stats describes the requests to one endpoint since startup.
type Stats struct {
	Latencies    cart.Latencies   // of all finished requests, whether or not they failed
	Errors       map[string]int64 // failed requests, by every [Cause] except Overload
	Shed         int64            // calls that failed with Overload
	LastError    error            // of the latest failed request, or nil
	LastErrorAt  time.Time
	FailingSince time.Time // zero if the latest request succeeded
	LastHeld     time.Time // when a display quote was last shed under a lowered limit
	Concurrency  int       // the current limit on display quotes in flight
	LastBusy     time.Time // of the latest 429 or 503 that was part of a lasting series
	LastWarning  error     // the latest fault in a response that was usable without the faulty part, or nil
}

// monitor counts and logs the outcomes of an endpoint's requests.
type monitor struct {
	name string
	log  *slog.Logger

	mu           sync.Mutex
	requests     int64
	elapsed      time.Duration
	within       [len(latencyBounds)]int64 // cumulative
	failures     [causes]int64
	lastError    error
	lastErrorAt  time.Time
	failingSince time.Time
	lastWarning  error
	busy         busySeries

	failureLog [causes]throttle
	warningLog throttle
	recoverLog bool // a failure was logged, so the next success is logged too
}

// throttle limits one kind of log line to one per logEvery.
type throttle struct {
	next    time.Time
	skipped int
}

// allow reports whether a line is due, and how many events it stands for.
func (t *throttle) allow() (events int, ok bool) {
	t.skipped++
	now := time.Now()
	if now.Before(t.next) {
		return 0, false
	}
	events = t.skipped
	t.skipped = 0
	t.next = now.Add(logEvery)
	return events, true
}

// record counts a finished request. failure is nil if it succeeded.
func (m *monitor) record(elapsed time.Duration, failure *Error) {
	m.mu.Lock()
	m.requests++
	m.elapsed += elapsed
	for i, bound := range latencyBounds {
		if elapsed <= bound {
			m.within[i]++
		}
	}
	if failure == nil {
		recovered := m.recoverLog
		m.failingSince, m.recoverLog = time.Time{}, false
		m.mu.Unlock()
		if recovered {
			m.log.Info("a request to the shop succeeded again", "endpoint", m.name)
		}
		return
	}
	m.failures[failure.Cause]++
	m.lastError, m.lastErrorAt = failure, time.Now()
	m.busy.add(m.lastErrorAt, failure.StatusCode)
	if m.failingSince.IsZero() {
		m.failingSince = m.lastErrorAt
	}
	count, due := m.failureLog[failure.Cause].allow()
	m.recoverLog = m.recoverLog || due
	m.mu.Unlock()
	if due {
		m.log.Warn("a request to the shop failed; carts stay writable, but totals and checkouts may be unavailable",
			"endpoint", m.name, "cause", failure.Cause.String(), "error", failure, "count", count)
	}
}

var errOverload = errorf(Overload, "too many calls are waiting for the endpoint")

// shed counts a call that is rejected without asking the shop, and returns its error.
func (m *monitor) shed() error {
	m.mu.Lock()
	m.failures[Overload]++
	count, due := m.failureLog[Overload].allow()
	m.mu.Unlock()
	if due {
		m.log.Warn("not asking the shop, because too many calls are waiting for it; it is slow or has too few workers, or shoppers are sending made-up SKUs",
			"endpoint", m.name, "cause", Overload.String(), "count", count)
	}
	return errOverload
}

// warn logs a fault in a response that is usable without the faulty part.
func (m *monitor) warn(fault *Error) {
	m.mu.Lock()
	m.lastWarning = fault
	count, due := m.warningLog.allow()
	m.mu.Unlock()
	if due {
		m.log.Warn("ignoring part of a response from the shop", "endpoint", m.name, "error", fault, "count", count)
	}
}

func (m *monitor) stats() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := Stats{
		Latencies: cart.Latencies{Count: m.requests, Sum: m.elapsed}, Errors: make(map[string]int64), Shed: m.failures[Overload],
		LastError: m.lastError, LastErrorAt: m.lastErrorAt, FailingSince: m.failingSince, LastWarning: m.lastWarning,
		LastBusy: m.busy.confirmedAt,
	}
	for i, bound := range latencyBounds {
		s.Latencies.Classes = append(s.Latencies.Classes, cart.LatencyClass{UpTo: bound, Count: m.within[i]})
	}
	for cause := range Overload {
		s.Errors[cause.String()] = m.failures[cause]
	}
	return s
}
