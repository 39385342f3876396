// Package result is what cartload has measured: its file, its tables, the conditions that it has to hold, and the sum of several.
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

// Kinds of requests. A cart that had all its writes makes the next one a create.
const (
	Browse = iota
	Add
	Set
	Remove
	Clear
	Create
	Decrement // of a replay alone
	Kinds
)

// KindNames are by kind.
var KindNames = []string{"browse", "add", "set", "remove", "clear", "create", "decrement"}

// Result is what was measured of a load. Latencies are in milliseconds.
type Result struct {
	Started     time.Time `json:"started"`
	Seconds     float64   `json:"seconds"`     // until the last answer
	DueSeconds  float64   `json:"due_seconds"` // in which requests were due: rates are over these
	Targets     []string  `json:"targets"`
	Closed      bool      `json:"closed"`
	Arrivals    string    `json:"arrivals,omitempty"` // constant or poisson
	Stages      []string  `json:"stages,omitempty"`
	Connections int       `json:"connections"`
	Carts       int       `json:"carts"`
	Seed        uint64    `json:"seed,omitempty"`
	Stopped     string    `json:"stopped,omitempty"` // why the load ended early
	Lost        string    `json:"-"`                 // the condition that it ended for
	Setup       Setup     `json:"setup,omitempty"`
	Generators  int       `json:"generators,omitempty"` // whose results were merged

	Requests int64            `json:"requests"` // that fell due
	Answered int64            `json:"answered"` // well
	Rate     float64          `json:"answered_per_second"`
	Dropped  int64            `json:"dropped"`
	Problems map[string]int64 `json:"problems"` // what went wrong with the others

	Latency   Groups       `json:"latency"` // from when requests were due, by kind
	ByTarget  Groups       `json:"by_target,omitempty"`
	ByRegion  Groups       `json:"by_region,omitempty"`
	All       Distribution `json:"latency_all"` // of all of them
	Successes Distribution `json:"latency_answered"`
	Failures  Distribution `json:"latency_failed"`    // with those that were dropped
	FromSend  Distribution `json:"latency_from_send"` // of all, from when they were sent
	Queued    Distribution `json:"connection_wait"`   // how long they waited for a free connection
	Lag       Distribution `json:"send_lag"`          // how late the generator itself was with them

	Processes usage.Processes `json:"processes"` // the generator first
	Timeline  []Second        `json:"timeline"`
	Verdicts  []Verdict       `json:"verdicts,omitempty"` // of --assert

	Verification *Verification `json:"verification,omitempty"` // of --verify
	Replay       *Replay       `json:"replay,omitempty"`       // of cartload replay
}

// Second is what was measured of the requests that were settled in a second, the last one of a load being shorter or longer.
type Second struct {
	Until     float64          `json:"until"` // since the load began
	Took      float64          `json:"took"`
	Answered  int64            `json:"answered"`
	Failed    int64            `json:"failed"`
	Latency   Latency          `json:"latency"`   // from when they were due
	Histogram string           `json:"histogram"` // of it, in microseconds: HdrHistogram V2, compressed, base64
	Problems  map[string]int64 `json:"problems,omitempty"`

	Convergence *Latency `json:"convergence_lag,omitempty"` // of writes that were seen elsewhere in this second
}

// Rate returns the answers a second.
func (s *Second) Rate() float64 { return float64(s.Answered) / max(s.Took, 1e-3) }

// Values returns the latencies of the second.
func (s *Second) Values() *hdrhistogram.Histogram {
	return Distribution{Histogram: s.Histogram}.Values()
}

// Failed returns how many requests went wrong or were dropped.
func (r *Result) Failed() int64 { return r.Requests - r.Answered }

// Broken says in one line what does not hold, or nothing.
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

// Load says in words what the load was.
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

// Since says from when latencies are.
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
	stages, _ := driver.ParseStages(strings.Join(r.Stages, ",")) // what String made; a closed load has none
	return stages
}
