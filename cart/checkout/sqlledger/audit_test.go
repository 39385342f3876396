package sqlledger_test

import (
	"errors"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
)

func (s shop) audit() sqlledger.Audit {
	s.Helper()
	audit, err := s.l.Audit(s.Context(), time.Now(), time.Minute)
	s.Check(err)
	return audit
}

// wantForUnknown checks the error that each method returns for an unknown checkout.
func (s shop) wantForUnknown(want error) {
	s.Helper()
	o := ledgertest.Fresh("")
	_, errGet := s.l.Get(s.Context(), o.Row.ID)
	_, _, errSell := s.l.Sell(s.Context(), o.Sale)
	_, errCancel := s.l.Cancel(s.Context(), o.Row.ID, o.Sale.Now)
	for _, err := range []error{errGet, errSell, errCancel} {
		if !errors.Is(err, want) {
			s.Errorf("an unknown checkout gets %v, want %v", err, want)
		}
	}
}

func (s shop) accept() bool {
	s.Helper()
	was, err := s.l.Accept(s.Context(), time.Now())
	s.Check(err)
	return was
}

func TestReplacedLedger(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		old, replacement := other(t), one(t)
		old.Open(earlier(ledgertest.Fresh(""), time.Hour))
		fingerprint := old.audit().Found

		replacement.l.Expect(fingerprint)
		replacement.wantForUnknown(checkout.ErrIncomplete) // even before the first audit
		replacement.Equal("missing", replacement.audit().Missing, []string{fingerprint.ID})
		replacement.l.Expect(sqlledger.Fingerprint{}) // like a node that never knew the old ledger
		replacement.wantForUnknown(checkout.ErrIncomplete)
		replacement.Buy(ledgertest.Fresh(""))

		replacement.join(one(t))
		replacement.wantForUnknown(checkout.ErrIncomplete) // that was the wrong backup
		next := one(t)
		next.join(replacement)
		next.wantForUnknown(checkout.ErrIncomplete) // moving the ledger does not hide the loss

		replacement.join(old)
		replacement.l.Expect(fingerprint)
		replacement.wantForUnknown(checkout.ErrNotFound)
		next.Equal("it was incomplete", []bool{next.accept(), next.accept()}, []bool{true, false})
		next.wantForUnknown(checkout.ErrNotFound)
	})
}

func TestCheckoutsAfterTheCopyAreMissed(t *testing.T) {
	old, moved := onSQLite(t), onSQLite(t)
	moved.join(old)
	old.Open(earlier(ledgertest.Fresh(""), -time.Hour)) // even if the checkout is dated by a clock that is ahead
	moved.l.Expect(old.l.Expected())
	moved.audit()
	moved.wantForUnknown(checkout.ErrIncomplete)
	moved.join(old)
	moved.wantForUnknown(checkout.ErrNotFound)
}

func TestRolledBackLedger(t *testing.T) {
	s := onSQLite(t)
	witness := earlier(ledgertest.Fresh("ann"), time.Hour)
	s.Open(witness)
	s.Open(ledgertest.Fresh("")) // too recent: a failover may lose it
	fingerprint := s.audit().Found
	s.Equal("witness", checkout.ID(fingerprint.Witness.Checkout), witness.Row.ID)
	s.l.Expect(fingerprint)
	s.Erase("ann")
	s.wantForUnknown(checkout.ErrNotFound) // an erasure does not count as a loss

	fingerprint.Witness.Checkout, fingerprint.Witness.Cart = ledgertest.NewID(), ledgertest.NewID()
	purged := fingerprint
	purged.Witness.Created -= checkout.Retention.Milliseconds()
	s.l.Expect(purged)
	s.wantForUnknown(checkout.ErrNotFound) // a purge does not count as a loss

	s.l.Expect(fingerprint)
	s.wantForUnknown(checkout.ErrIncomplete)
	s.accept()
	s.wantForUnknown(checkout.ErrNotFound)
}

func TestAbsenceNeedsTheSavedFingerprint(t *testing.T) {
	l, err := sqlite.Open(t.Context(), t.TempDir(), sqlledger.Options{Audited: true})
	s := newShop(t, l, err)
	s.wantForUnknown(checkout.ErrIncomplete)
	l.Expect(sqlledger.Fingerprint{})
	s.wantForUnknown(checkout.ErrNotFound)
}

// A copy of a ledger has a checkout as open, which is then completed or canceled in the original.
func TestStaleCheckoutsOfAnIncompleteLedger(t *testing.T) {
	for name, decide := range map[string]func(shop, ledgertest.Offer){
		"completed": func(s shop, o ledgertest.Offer) { s.Sell(o) },
		"cancelled": func(s shop, o ledgertest.Offer) { s.Cancel(o) },
	} {
		t.Run(name, func(t *testing.T) {
			old, moved := onSQLite(t), onSQLite(t)
			sold, first := old.Buy(earlier(ledgertest.Fresh(""), time.Hour)), earlier(ledgertest.Fresh(""), time.Minute)
			old.Open(first)
			moved.join(old)
			first.Sale.Now = time.Now().Add(time.Minute)
			decide(old, first)

			moved.l.Expect(old.l.Expected())
			moved.audit()
			_, err := moved.l.Get(t.Context(), first.Row.ID)
			moved.Equal("error for the stale checkout", err, checkout.ErrIncomplete)
			moved.Equal("an earlier sale", moved.Get(sold).State, checkout.Completed)
			later := earlier(ledgertest.Fresh(""), -2*time.Minute)
			moved.Open(later)
			moved.Equal("a checkout opened after the loss", moved.Get(later).State, checkout.Open)

			moved.join(old)
			moved.Equal("after the second copy", moved.Get(first).State, checkout.State(name))
		})
	}
}

func TestOpeningDoesNotUndoAnAcceptance(t *testing.T) {
	s := onSQLite(t)
	fingerprint, created := s.audit().Found, time.Now().Add(-time.Hour).UnixMilli()
	fingerprint.Latest, fingerprint.Witness = created, sqlledger.Witness{Checkout: ledgertest.NewID(), Created: created}
	s.l.Expect(fingerprint)
	s.accept()
	s.Open(earlier(ledgertest.Fresh(""), -time.Minute))
	s.wantForUnknown(checkout.ErrNotFound)
}
