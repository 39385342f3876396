package launch

import (
	"cmp"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/result"
)

type step int

const (
	stepCart step = iota
	stepQuote
	stepAddress
	stepOpening
	stepAttempt
	stepCompletion
	stepAdd // this and later steps occur only with Options.Elements
	stepPage
	steps
)

var stepNames = [steps]string{"cart", "quote", "address", "opening", "attempt", "completion", "add", "page"}

// lateAfter is the time after a sell-out from which cartd warns every shopper.
const lateAfter = 3 * time.Second

// tally collects the result. It is safe for concurrent use between start and finish.
type tally struct {
	mu           sync.Mutex
	result       result.Launch
	latencies    [steps]*hdrhistogram.Histogram
	delays       *hdrhistogram.Histogram
	firstRefusal *refusal
}

func newTally() *tally {
	t := &tally{delays: driver.NewHistogram(), result: result.Launch{Sales: []float64{}, Retries: make(map[string]int64)}}
	for i, name := range stepNames {
		t.latencies[i] = driver.NewHistogram()
		t.result.Steps = append(t.result.Steps, result.LaunchStep{Name: name, Refused: make(map[string]int64)})
	}
	return t
}

func (t *tally) start(o *Options, targets []string) {
	r := &t.result
	r.SKU = o.SKU
	r.Seed = o.Seed
	r.Targets = targets
	if o.Elements {
		r.Visits = new(result.Visits)
	} else {
		r.Steps = r.Steps[:stepAdd]
	}
	r.Started = time.Now()
}

func (t *tally) seconds() float64 { return time.Since(t.result.Started).Seconds() }

// arrived counts a shopper, and reports whether the product has been sold out for long enough to expect a warning.
func (t *tally) arrived(delay time.Duration) (late bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := &t.result
	r.Shoppers++
	driver.Record(t.delays, delay)
	late = r.SoldOut != nil && t.seconds()-*r.SoldOut >= lateAfter.Seconds()
	if late {
		r.Late++
	}
	return late
}

// count increments a field of the result.
func (t *tally) count(field *int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*field++
}

func (t *tally) measured(s step, latency time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	driver.Record(t.latencies[s], latency)
}

func (t *tally) requestFailed(code string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.result.Retries[code]++
}

func (t *tally) refused(s step, r *refusal) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.result.Steps[s].Refused[r.code]++
	t.firstRefusal = cmp.Or(t.firstRefusal, r)
}

func (t *tally) sold() {
	t.mu.Lock()
	defer t.mu.Unlock()
	r, at := &t.result, t.seconds()
	r.Sales = append(r.Sales, at)
	if r.SoldBefore+int64(len(r.Sales)) == r.Limit {
		r.SoldOut = &at
	}
}

func (t *tally) unended(checkout string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.result.Unended = append(t.result.Unended, checkout)
}

func (t *tally) finish() *result.Launch {
	r := &t.result
	r.Seconds = t.seconds()
	r.ArrivalDelay = result.Summarize(t.delays)
	for i := range r.Steps {
		r.Steps[i].Distribution = result.NewDistribution(t.latencies[i])
	}
	return r
}
