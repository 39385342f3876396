package overload

import (
	"log/slog"
	"time"
)

const (
	summaryInterval = 10 * time.Second // separates the log lines about refusals
	sharesInterval  = time.Second
)

// Stats describes a [Shedder].
type Stats struct {
	Target, Delay time.Duration // Delay is the latest wait of a read or write, in the queue and for a processor
	QueuingSince  time.Time     // when the backlog became sustained; zero unless it is
	Overloaded    bool          // requests are being refused
	Since         time.Time     // when the refusals began, if Overloaded
	LastRefusal   time.Time     // zero if the process has never been overloaded

	Requests int64              // since startup, including the refused ones
	Refused  [Essential]int64   // since startup, by priority
	Shares   [Essential]float64 // that were refused in the last second, by priority
}

// counts holds the numbers of requests since startup.
type counts struct {
	at                time.Time
	requests          int64
	admitted, refused [Essential]int64
}

func (c counts) admittedReadsAndWrites() int64 { return c.admitted[Read] + c.admitted[Write] }

// report turns counts into shares and log lines.
type report struct {
	log *slog.Logger

	latest      counts
	shared      counts // as of the latest shares
	summarized  counts // as of the latest summary
	shares      [Essential]float64
	since       time.Time
	lastRefusal time.Time
}

// observe logs the start of an overload, its refusals at intervals, and its end. An overload that resumes within an interval
// counts as the same one.
func (r *report) observe(c counts) {
	refused := c.refused != r.latest.refused
	begins := refused && r.since.IsZero()
	if refused {
		r.lastRefusal = c.at
	}
	if begins || c.at.Sub(r.shared.at) >= sharesInterval {
		r.updateShares(c)
	}
	switch {
	case begins:
		r.since = c.at
		r.summarized = r.latest
		r.log.Warn("overloaded; refusing a share of requests, reads first; add nodes or cores if this lasts")
	case r.since.IsZero(), c.at.Sub(r.summarized.at) < summaryInterval:
	case c.refused == r.summarized.refused:
		r.log.Info("no longer overloaded", "lasted", r.lastRefusal.Sub(r.since).Round(time.Second).String())
		r.since = time.Time{}
	default:
		r.summarize(c)
	}
	r.latest = c
}

func (r *report) updateShares(c counts) {
	for _, p := range Refusable {
		refused := c.refused[p] - r.shared.refused[p]
		admitted := c.admitted[p] - r.shared.admitted[p]
		r.shares[p] = float64(refused) / float64(max(1, refused+admitted))
	}
	r.shared = c
}

func (r *report) summarize(c counts) {
	refused := func(p Priority) int64 { return c.refused[p] - r.summarized.refused[p] }
	r.log.Warn("refused requests because of overload", "period", c.at.Sub(r.summarized.at).Round(time.Second).String(),
		"requests", c.requests-r.summarized.requests, "reads", refused(Read), "writes", refused(Write), "openings", refused(Opening))
	r.summarized = c
}

// overloaded reports whether requests were refused recently. Refused clients return in waves, so short gaps do not count.
func (r *report) overloaded() bool {
	return r.latest.at.Sub(r.lastRefusal) < 2*sharesInterval && !r.since.IsZero()
}
