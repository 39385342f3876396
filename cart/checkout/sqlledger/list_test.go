package sqlledger_test

import (
	"testing"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
)

// wantReference checks that a list by a reference reads exactly the given checkouts.
func (s shop) wantReference(reference string, want ...checkout.ID) {
	s.Helper()
	rows, _, err := s.l.List(s.Context(), checkout.Query{PaymentReference: reference, Limit: 10})
	s.Check(err)
	var got []checkout.ID
	for _, row := range rows {
		got = append(got, row.ID)
	}
	s.Equal("checkouts with "+reference, got, want)
}

func TestListByReference(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		s := one(t)
		s.Buy(ledgertest.Fresh("bob"))
		o := s.Reserve(ledgertest.Fresh("ann"))
		refer := func(attempt int, reference string) {
			_, err := s.l.SetPaymentReference(t.Context(), o.Row.ID, attempt, reference)
			s.Check(err)
		}
		refer(1, "pi_first")
		s.FailPayment(o, 1)
		_, err := s.l.StartPayment(t.Context(), o.Sale)
		s.Check(err)
		refer(2, "pi_replaced")
		refer(2, "pi_second")

		restored := other(t)
		restored.join(s)
		restored.query(nil, "DROP INDEX cartd_ledger_payments_reference") // the result must not depend on the index
		for _, s := range []shop{s, restored} {
			s.wantReference("pi_first", o.Row.ID)
			s.wantReference("pi_second", o.Row.ID)
			s.wantReference("pi_replaced")
		}

		s.FailPayment(o, 2)
		s.Erase("ann")
		s.wantReference("pi_first")
		s.wantReference("pi_second")
	})
}

func TestListPendingPaymentsWithAFilter(t *testing.T) {
	onBoth(t, func(t *testing.T, one, _ func(*testing.T) shop) {
		s := one(t)
		ann := s.Reserve(ledgertest.Fresh("ann")).Row
		s.Reserve(ledgertest.Fresh("bob"))
		s.Open(ledgertest.Fresh("ann"))
		sold := s.Buy(ledgertest.Fresh("ann")).Row
		pending := func(q checkout.Query) (ids []checkout.ID) {
			q.PaymentState, q.Limit = checkout.PaymentPending, 10
			rows, _, err := s.l.List(s.Context(), q)
			s.Check(err)
			for _, row := range rows {
				ids = append(ids, row.ID)
			}
			return ids
		}
		s.Equal("of the shop", len(pending(checkout.Query{})), 2)
		s.Equal("of a cart", pending(checkout.Query{Cart: ann.Cart}), []checkout.ID{ann.ID})
		s.Equal("of a customer", pending(checkout.Query{Customer: "ann"}), []checkout.ID{ann.ID})
		s.Equal("of a sold cart", len(pending(checkout.Query{Cart: sold.Cart})), 0)
	})
}
