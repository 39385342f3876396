package payment_test

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing/synctest"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/rules"
)

// describe returns the outcome of a request with the attempt that its URL leads to or its message, or the reason of its error.
func describe(r payment.Result, err error) string {
	if e, ok := errors.AsType[*rules.Error](err); ok {
		return string(e.Reason)
	}
	if err != nil {
		return err.Error()
	}
	page := r.URL[strings.LastIndex(r.URL, "_")+1:]
	return strings.TrimSpace(string(r.Outcome) + " " + page + r.Message)
}

const (
	unavailable = string(checkout.Unavailable)
	day         = 24 * time.Hour
)

func (w *world) equal(what string, got, want any) {
	w.t.Helper()
	if !reflect.DeepEqual(got, want) {
		w.t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func (n *node) pay(o order, method, want string) {
	n.w.t.Helper()
	n.w.equal("pay", describe(n.Pay(n.w.t.Context(), o.request(method))), want)
}

func (n *node) settle(o order, want string) {
	n.w.t.Helper()
	n.w.equal("settle", describe(n.Settle(n.w.t.Context(), o.id, o.shopper)), want)
}

// cancel sends the shopper's cancellation. want is the reason of its error, if any.
func (n *node) cancel(o order, want string) {
	n.w.t.Helper()
	_, err := n.Cancel(n.w.t.Context(), o.id, o.shopper)
	n.w.equal("cancel", describe(payment.Result{}, err), want)
}

// nudge passes on a provider's notification.
func (n *node) nudge(o order, want string) {
	n.w.t.Helper()
	n.w.equal("nudge", describe(n.Settle(n.w.t.Context(), o.id, backEnd)), want)
}

// startPaying returns a new checkout whose first attempt is pending. It forgets the steps so far.
func (n *node) startPaying(method string) order {
	n.w.t.Helper()
	o := n.w.newOrder(mugs(1))
	n.pay(o, method, "action-required 1")
	n.w.takeSteps()
	return o
}

func (w *world) atProvider(o order, attempt int, change func(*charge)) {
	w.provider.update(attemptID{o.id, attempt}, change)
}

func (w *world) staffFails(o order, attempt int) {
	must(w.staff.FailPayment(w.t.Context(), o.id, backEnd, attempt))
}

func (w *world) staffCancels(o order) { must(w.staff.Cancel(w.t.Context(), o.id, backEnd)) }

// backEndPays starts an attempt without a watch.
func (w *world) backEndPays(o order) {
	w.t.Helper()
	_, started, err := w.staff.StartPayment(w.t.Context(), o.id, backEnd)
	w.equal("the back end's attempt started", must(started, err), true)
}

// until waits until the given time after the world began.
func (w *world) until(elapsed time.Duration) { synctest.Sleep(elapsed - time.Since(w.began)) }

// skip moves all clocks ahead, and waits for the nodes' next poll.
func (w *world) skip(d time.Duration) {
	w.ahead.Add(int64(d))
	synctest.Sleep(time.Second)
}

// wantCalls compares the calls to the endpoint since the steps were last taken. Each has its time, action and attempt.
func (w *world) wantCalls(want ...string) {
	w.t.Helper()
	var got []string
	for _, s := range w.takeSteps() {
		if s.endpoint {
			got = append(got, fmt.Sprint(s.at, " ", s.name, " ", s.attempt))
		}
	}
	w.equal("calls", strings.Join(got, ", "), strings.Join(want, ", "))
}

// wantLedgerCalls is like wantCalls, for the ledger's methods.
func (w *world) wantLedgerCalls(want string) {
	w.t.Helper()
	var got []string
	for _, s := range w.takeSteps() {
		if !s.endpoint {
			got = append(got, s.name)
		}
	}
	w.equal("calls to the ledger", strings.Join(got, " "), want)
}

// wantState compares the state of a checkout, followed by those of its attempts. A live watch adds a star.
func (w *world) wantState(o order, want string) {
	w.t.Helper()
	c := must(w.staff.Get(w.t.Context(), o.id, backEnd))
	got := string(c.State) + ":"
	for attempt := 1; attempt <= c.Attempts.Started; attempt++ {
		got += " " + string(c.Attempt(attempt).State)
		if watched, _ := c.Watch(attempt); watched.Live {
			got += "*"
		}
	}
	w.equal("state", got, want)
}

func (w *world) wantNoWatches() {
	w.t.Helper()
	w.equal("watches", w.watches(), checkout.WatchStats{})
}
