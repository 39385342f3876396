// Package result defines cartload's measurements: their file format, their tables, the conditions that they must meet,
// and how several are merged.
package result

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/display"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/usage"
)

// Kinds of requests. When a cart has reached its write limit, the shopper's next write becomes a Create.
const (
	Browse = iota
	Add
	Set
	Remove
	Clear
	Create
	Decrement // used only by replays
	Kinds
)

// KindNames holds the name of each kind of request, indexed by kind.
var KindNames = []string{"browse", "add", "set", "remove", "clear", "create", "decrement"}

// Result holds the measurements of one load. Latencies are in milliseconds.
type Result struct {
	Started     time.Time `json:"started"`
	Seconds     float64   `json:"seconds"`     // duration until the last response
	DueSeconds  float64   `json:"due_seconds"` // duration in which requests were due; the denominator of rates
	Targets     []string  `json:"targets"`
	Closed      bool      `json:"closed"`
	Arrivals    string    `json:"arrivals,omitempty"` // constant or poisson
	Stages      []string  `json:"stages,omitempty"`
	Connections int       `json:"connections"`
	Carts       int       `json:"carts"`
	Seed        uint64    `json:"seed,omitempty"`
	Stopped     string    `json:"stopped,omitempty"` // why the load ended early, if it did
	Lost        string    `json:"-"`                 // the condition that stopped the load, if any
	Setup       Setup     `json:"setup,omitempty"`
	Generators  int       `json:"generators,omitempty"` // number of generators in a merged result

	Requests int64            `json:"requests"` // all requests that became due
	Answered int64            `json:"answered"` // successful requests
	Rate     float64          `json:"answered_per_second"`
	Dropped  int64            `json:"dropped"`
	Problems map[string]int64 `json:"problems"` // failed requests by problem, excluding dropped ones

	Latency   Groups       `json:"latency"` // by kind, measured from the time requests were due
	ByTarget  Groups       `json:"by_target,omitempty"`
	ByRegion  Groups       `json:"by_region,omitempty"`
	All       Distribution `json:"latency_all"` // all requests
	Successes Distribution `json:"latency_answered"`
	Failures  Distribution `json:"latency_failed"`    // includes dropped requests
	FromSend  Distribution `json:"latency_from_send"` // measured from the time of sending
	Queued    Distribution `json:"connection_wait"`   // time spent waiting for a free connection
	Lag       Distribution `json:"send_lag"`          // the generator's own delay in sending

	Processes usage.Processes `json:"processes"` // the generator, then the servers
	Timeline  []Second        `json:"timeline"`
	Verdicts  []Verdict       `json:"verdicts,omitempty"` // one per --assert condition

	Verification *Verification `json:"verification,omitempty"` // set with --verify
	Replay       *Replay       `json:"replay,omitempty"`       // set by cartload replay
}

// Second holds the measurements of the requests that finished within one second. The last interval of a load may be
// shorter or longer.
type Second struct {
	Until     float64          `json:"until"` // end of the interval, in seconds since the load started
	Took      float64          `json:"took"`
	Answered  int64            `json:"answered"`
	Failed    int64            `json:"failed"`
	Latency   Latency          `json:"latency"`   // measured from the time requests were due
	Histogram string           `json:"histogram"` // the same latencies in microseconds, in compressed base64 HdrHistogram V2 format
	Problems  map[string]int64 `json:"problems,omitempty"`

	Convergence *Latency `json:"convergence_lag,omitempty"` // lag of the writes that became visible elsewhere during this second
}

// Rate returns the successful requests per second.
func (s *Second) Rate() float64 { return float64(s.Answered) / max(s.Took, 1e-3) }

// Values decodes the second's latency histogram.
func (s *Second) Values() *hdrhistogram.Histogram {
	return Distribution{Histogram: s.Histogram}.Values()
}

// Failed returns the number of requests that failed or were dropped.
func (r *Result) Failed() int64 { return r.Requests - r.Answered }

// Broken describes all failed conditions and checks in one line. It returns "" if there are none.
func (r *Result) Broken() string {
	var wrong []string
	for _, v := range r.Verdicts {
		if !v.Held {
			wrong = append(wrong, v.String())
		}
	}
	if r.Verification != nil {
		wrong = append(wrong, r.Verification.Broken())
	}
	if r.Replay != nil {
		wrong = append(wrong, r.Replay.Broken())
	}
	return strings.Join(slices.DeleteFunc(wrong, func(s string) bool { return s == "" }), "; ")
}

// Load describes the load's rate, connections and carts in one line.
func (r *Result) Load() string {
	var parts []string
	if r.Generators > 1 {
		parts = append(parts, fmt.Sprintf("%d generators", r.Generators))
	}
	if r.Closed {
		parts = append(parts, "closed loop")
	}
	for _, s := range r.stages() {
		if s.From == s.To {
			parts = append(parts, fmt.Sprintf("%v per second for %v", s.From, s.For))
		} else {
			parts = append(parts, fmt.Sprintf("%v to %v per second over %v", s.From, s.To, s.For))
		}
	}
	if r.Arrivals == "poisson" {
		parts = append(parts, "Poisson arrivals")
	}
	return strings.Join(append(parts, fmt.Sprintf("%d connections", r.Connections), display.Thousands(int64(r.Carts))+" carts"), ", ")
}

// Since returns a phrase that says from which point latencies were measured.
func (r *Result) Since() string {
	s := "from when requests were due"
	if r.Closed {
		s = "from when requests were sent"
	}
	if r.Replay != nil {
		s += " until they were acknowledged, including retries"
	}
	return s
}

func (r *Result) stages() []driver.Stage {
	stages, _ := driver.ParseStages(strings.Join(r.Stages, ",")) // the stages came from Stage.String; a closed load has none, which gives nil
	return stages
}
