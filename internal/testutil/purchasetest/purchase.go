// Package purchasetest makes the ledger calls of a purchase, and checks that a fault in any of their statements leaves the
// ledger consistent. The tests of each database supply the faults.
package purchasetest

import (
	"context"
	"slices"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	"cartd/internal/testutil/holdtest"
)

const (
	quantity  = 2
	limit     = 10 * quantity // so that a hold that counts twice is stored, and not rejected
	reference = "pay-1"
)

// Purchase is a guest's purchase of a limited product.
type Purchase struct {
	// Calls are the purchase's calls to the ledger, in order.
	Calls []Call

	offer    ledgertest.Offer
	reported checkout.Head // by the latest call that has written successfully
}

// Call is one call of a ledger's method.
type Call struct {
	Method string
	Run    func(context.Context, *sqlledger.Ledger) error
}

func newPurchase() *Purchase {
	product := checkout.ID(ledgertest.NewID()).String()
	offer := holdtest.Fresh("", holdtest.Of(product)(quantity, limit))
	offer.Key = ledgertest.NewID()

	p := &Purchase{offer: offer}
	p.Calls = []Call{{"Survey", p.survey}, {"Insert", p.insert}, {"Get", p.get}}
	return p
}

func (p *Purchase) then(calls []Call) *Purchase {
	p.Calls = slices.Concat(p.Calls, calls)
	return p
}

// Managed returns a purchase that is paid through the payment endpoint.
func Managed() *Purchase {
	p := newPurchase()
	p.offer.Sale.Watched = true
	p.offer.Sale.Attempt = 1
	return p.then([]Call{{"StartPayment", p.startPayment}, {"SetWatchedReference", p.setWatchedReference}, {"Get", p.get}, {"Sell", p.sell}})
}

// unmanaged returns a purchase whose payment attempt a back end runs.
func unmanaged() *Purchase {
	p := newPurchase()
	return p.then([]Call{{"StartPayment", p.startPayment}, {"TryPaymentReference", p.tryReference}, {"Sell", p.sell}})
}

// direct returns a purchase without a payment attempt, so the sale itself takes the holds.
func direct() *Purchase {
	p := newPurchase()
	return p.then([]Call{{"Sell", p.sell}})
}

// run makes the remaining calls. If one fails, the next run begins with it.
func (p *Purchase) run(ctx context.Context, l *sqlledger.Ledger) error {
	for len(p.Calls) > 0 {
		if err := p.Calls[0].Run(ctx, l); err != nil {
			return err
		}
		p.Calls = p.Calls[1:]
	}
	return nil
}

// report records the result of a call that writes, and returns err.
func (p *Purchase) report(head checkout.Head, err error) error {
	if err == nil {
		p.reported = head
	}
	return err
}

func (p *Purchase) carts() []rules.ID { return []rules.ID{p.offer.Row.Cart} }

func (p *Purchase) survey(ctx context.Context, l *sqlledger.Ledger) error {
	_, err := l.Survey(ctx, checkout.Inquiry{Key: p.offer.Key, Keys: p.offer.Sale.Keys, Carts: p.carts(), Now: p.offer.Row.CreatedAt})
	return err
}

func (p *Purchase) insert(ctx context.Context, l *sqlledger.Ledger) error {
	inserted, err := l.Insert(ctx, p.offer.CheckedOpening())
	return p.report(inserted.Row.Head, err)
}

func (p *Purchase) get(ctx context.Context, l *sqlledger.Ledger) error {
	_, err := l.Get(ctx, p.offer.Row.ID)
	return err
}

func (p *Purchase) startPayment(ctx context.Context, l *sqlledger.Ledger) error {
	reserved, err := l.StartPayment(ctx, p.offer.Sale)
	return p.report(reserved.Head, err)
}

func (p *Purchase) setWatchedReference(ctx context.Context, l *sqlledger.Ledger) error {
	return p.report(l.SetWatchedReference(ctx, p.offer.Row.ID, 1, reference, p.offer.Sale.Now))
}

func (p *Purchase) tryReference(ctx context.Context, l *sqlledger.Ledger) error {
	row, _, err := l.TryPaymentReference(ctx, p.offer.Row.ID, 1, reference)
	return p.report(row.Head, err)
}

func (p *Purchase) sell(ctx context.Context, l *sqlledger.Ledger) error {
	head, _, err := l.Sell(ctx, p.offer.Sale)
	return p.report(head, err)
}
