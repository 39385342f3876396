package replay

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	api "cartd/api/client"
	"cartd/internal/base/retry"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
)

// totals holds the fields that a quote and a checkout have in common.
type totals struct {
	Total       *api.Money
	Adjustments []struct {
		Type     string
		Amount   api.Money
		Included bool
	}
	Messages []struct{ Code string }
}

// shopWasDown reports whether the total is missing because the shop did not respond.
func (t *totals) shopWasDown() bool {
	return t.Total == nil && slices.ContainsFunc(t.Messages, func(m struct{ Code string }) bool { return m.Code == "pricing_unavailable" })
}

// total returns the amount that the shopper must be charged.
func (e *expected) total() int64 {
	_, units, total := e.totals()
	for _, a := range adjustmentsFor(units, total) {
		if !a.Included {
			total += a.Amount
		}
	}
	return total
}

// compareTotals describes each difference between a quote or checkout and the expected one. what names it.
func (e *expected) compareTotals(what string, lines *api.Cart, shown *totals) []string {
	wrong := e.compare(lines)
	if !equalsMoney(shown.Total, e.total()) {
		wrong = append(wrong, fmt.Sprintf("total %s, expected %s; messages %v", amount(shown.Total), pounds(e.total()), shown.Messages))
	}
	var got, want []string
	for _, a := range shown.Adjustments {
		got = append(got, fmt.Sprintf("%s %d %s included=%t", a.Type, a.Amount.Amount, a.Amount.Currency, a.Included))
	}
	_, units, subtotal := e.totals()
	for _, a := range adjustmentsFor(units, subtotal) {
		want = append(want, fmt.Sprintf("%s %d %s included=%t", a.Type, a.Amount, currency, a.Included))
	}
	if !slices.Equal(got, want) {
		wrong = append(wrong, fmt.Sprintf("adjustments %q, expected %q", got, want))
	}
	for i := range wrong {
		wrong[i] = what + ": " + wrong[i]
	}
	return wrong
}

// quote requests a quote and compares it with the model. It returns false if the quote has no total because the shop
// did not respond.
func (r *Replay) quote(ctx context.Context, c replayed) (priced bool, err error) {
	var quoted struct {
		api.Cart
		Quote totals `json:"quote"`
	}
	q := request{kind: "quote", method: http.MethodPost, path: c.handle.path() + "/quote", into: &quoted}
	if err := r.client.do(ctx, c.handle, q); err != nil {
		return false, err
	}
	if quoted.Quote.shopWasDown() {
		r.quotesWithoutTotal.Add(1)
		return false, nil
	}
	r.mismatch(c, c.region, r.client.targets[c.handle.lastTarget], c.want.compareTotals("quote", &quoted.Cart, &quoted.Quote)...)
	return true, nil
}

// openCheckout opens a checkout at the expected total, and compares it with the model.
func (r *Replay) openCheckout(ctx context.Context, c replayed) error {
	var opened struct {
		api.Cart
		totals
	}
	handle := *c.handle // a checkout has no context, and reading back needs the cart's
	err := r.client.do(ctx, &handle, request{
		kind: "checkout", method: http.MethodPost, path: handle.path() + "/checkout", into: &opened,
		body: map[string]api.Money{"expected_total": {Amount: c.want.total(), Currency: currency}},
	})
	if err != nil {
		return err
	}
	opened.Currency = opened.Subtotal.Currency // a checkout has no such field
	r.mismatch(c, c.region, r.client.targets[handle.lastTarget], c.want.compareTotals("checkout", &opened.Cart, &opened.totals)...)
	r.checkouts.Add(1)
	if opened.Total != nil {
		r.checkoutsTotal.Add(opened.Total.Amount)
	}
	return nil
}

// checkOutAll quotes every cart once the shop is up, which prices the lines that were added during the outage, and
// opens its checkout.
func (r *Replay) checkOutAll(ctx context.Context, e meter.Engine) error {
	r.backEnd.awaitUp(ctx)
	for range r.Concurrency {
		e.Workers = append(e.Workers, func(n uint64) driver.Outcome {
			if n >= uint64(len(r.done)) {
				return driver.Outcome{End: true}
			}
			return r.checkOut(ctx, r.done[n])
		})
	}
	e.Watched, e.Logs = nil, nil
	_, err := e.Run(ctx, meter.Load{
		Schedule: driver.Schedule{Stages: []driver.Stage{{For: meter.Forever}}}, Closed: true, Title: "checking out",
		Carts: func() (int64, int64) { return r.checkedOut.Load(), r.carts.Load() },
	})
	r.sent = time.Now() // a quote that prices a line is a write
	return err
}

// requoteInterval is the pause between quotes of a cart while a node has not yet noticed that the shop is up.
const requoteInterval = 250 * time.Millisecond

func (r *Replay) checkOut(ctx context.Context, c replayed) driver.Outcome {
	defer r.checkedOut.Add(1)
	priced, err := r.quote(ctx, c)
	for end := time.Now().Add(r.RetryFor); err == nil && !priced && time.Now().Before(end); {
		if !retry.Sleep(ctx, requoteInterval) {
			break
		}
		priced, err = r.quote(ctx, c)
	}
	if lines, _, _ := c.want.totals(); err == nil && lines > 0 {
		if cause := r.backEnd.misconfigured(); cause != nil {
			r.stop(cause) // every other cart would fail in the same way
			return driver.Outcome{End: true}
		}
		if priced {
			err = r.openCheckout(ctx, c)
		}
	}
	target := r.client.targets[c.handle.lastTarget]
	if err != nil {
		outcome, recoverable := outcomeOf(result.Browse, err)
		if !recoverable {
			r.stop(err)
			return outcome
		}
		r.mismatch(c, c.region, target, err.Error())
		return outcome
	}
	if !priced {
		r.mismatch(c, c.region, target, "quote: no total, although the shop is up; the node's log has the cause")
	}
	return driver.Outcome{Kind: result.Browse}
}
