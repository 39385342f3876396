package demo

import (
	"context"
	"errors"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

var errCutOff = errors.New("the region is cut off from the ledger")

// ledger is one region's view of the shared ledger. All its calls fail while the region is cut off.
type ledger struct {
	checkout.Ledger
	link link
	sold func(rules.ID)
}

func (c *Cluster) ledgerOf(region string) checkout.Ledger {
	return newLedger(c.ledger, func() bool { return c.cuts.has(region) }, c.history.Sold)
}

func newLedger(shared *sqlledger.Ledger, cutOff func() bool, sold func(rules.ID)) *ledger {
	db := link{shared.Database(), cutOff}
	return &ledger{Ledger: sqlledger.New(db, sqlledger.Options{}, nil), link: db, sold: sold}
}

// Sell reports the sale before the commit, after which any node may clear the cart.
func (l *ledger) Sell(ctx context.Context, s checkout.Sale) (checkout.Head, checkout.ID, error) {
	if l.link.cutOff() {
		return checkout.Head{}, checkout.ID{}, errCutOff
	}

	for _, turn := range s.Turns {
		l.sold(turn.Cart)
	}
	return l.Ledger.Sell(ctx, s)
}

// link is a region's connection to the ledger's database. A cut takes effect here, so that no method of the ledger can bypass it.
type link struct {
	sqlledger.Database
	cutOff func() bool
}

func (l link) Run(ctx context.Context, t sqlledger.Transaction) error {
	if l.cutOff() {
		return errCutOff
	}
	return l.Database.Run(ctx, t)
}

func (l link) RunConfirmed(ctx context.Context, t sqlledger.Transaction) error {
	if l.cutOff() {
		return errCutOff
	}
	return l.Database.RunConfirmed(ctx, t)
}
