//go:build release && linux

package bench

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

// buyerInterval separates the arrivals of buyers.
const buyerInterval = 100 * time.Millisecond

// paymentSteps are a back end's requests for one payment. Their paths follow that of the checkout.
var paymentSteps = []struct{ method, path, body string }{
	{"GET", "", ""},
	{"POST", "/payments", ""},
	{"PATCH", "/payments/1", `{"reference":"pi_1"}`},
	{"POST", "/complete", `{"attempt":1}`},
}

// buyers open checkouts for prepared carts, and pay for them. They retry a refused opening, but no step of a payment.
type buyers struct {
	tb        testing.TB
	nodes     []*harness.Process
	purchases []harness.Purchase

	mu                        sync.Mutex
	openings, refusedOpenings int
	began, finished           int // payments
	steps                     []*hdrhistogram.Histogram
}

func newBuyers(tb testing.TB, nodes []*harness.Process) *buyers {
	s := &buyers{tb: tb, nodes: nodes}
	for i := range int(overloadSeconds * time.Second / buyerInterval) {
		created := harness.Expect(tb, http.StatusCreated, nodes[i%len(nodes)], "POST", "/v1/carts", pricedCart)
		s.purchases = append(s.purchases, harness.PurchaseOf(created))
	}
	for range paymentSteps {
		s.steps = append(s.steps, driver.NewHistogram())
	}
	return s
}

func (s *buyers) run() {
	var buying sync.WaitGroup
	tick := time.Tick(buyerInterval)
	for i, u := range s.purchases {
		buying.Go(func() { s.buy(s.nodes[i%len(s.nodes)], u) })
		<-tick
	}
	buying.Wait()
}

func (s *buyers) locked(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *buyers) buy(node *harness.Process, u harness.Purchase) {
	open := func() (harness.Response, error) {
		s.locked(func() { s.openings++ })
		return node.Call("POST", u.Path()+"/checkout", "", u.Opening...)
	}
	opened, err := open()
	for err == nil && isRefusal(opened.Body) {
		s.locked(func() { s.refusedOpenings++ })
		time.Sleep(time.Second)
		opened, err = open()
	}
	s.locked(func() { s.began++ })
	if err != nil || opened.Status != http.StatusCreated {
		s.report("opening", opened, err)
		return
	}
	for i, step := range paymentSteps {
		sent := time.Now()
		a, err := node.Call(step.method, "/v1/checkouts/"+opened.Cart.ID+step.path, step.body)
		s.locked(func() { driver.Record(s.steps[i], time.Since(sent)) })
		if err != nil || a.Status >= http.StatusMultipleChoices {
			s.report(step.method+" "+step.path, a, err)
			return
		}
	}
	s.locked(func() { s.finished++ })
}

// report does not fail the benchmark, because payments do fail on an unprotected node.
func (s *buyers) report(step string, a harness.Response, err error) {
	if testing.Verbose() {
		s.tb.Logf("%s: %d %s %v", step, a.Status, a.Problem.Type, err)
	}
}

// worstP99 returns the highest p99 among the steps, in milliseconds.
func (s *buyers) worstP99() (worst float64) {
	for _, h := range s.steps {
		worst = max(worst, msAt(h, 99))
	}
	return worst
}
