package sqlledger_test

import (
	"encoding/json"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

func (s shop) query(args sqlledger.Args, statement string) [][]any {
	s.Helper()
	rows, err := sqlledger.Query(s.Context(), s.l, args, statement)
	s.Check(err)
	return rows
}

func (s shop) purgeAll(now time.Time) {
	s.Helper()
	for more := true; more; {
		var err error
		more, err = s.l.Purge(s.Context(), now, 1)
		s.Check(err)
	}
}

func (s shop) wantCandidates(email string, want int) {
	s.Helper()
	rows, _, err := s.l.List(s.Context(), checkout.Query{Email: email, Limit: 10})
	s.Check(err)
	s.Equal("candidates for "+email, len(rows), want)
}

func TestEmailIndex(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		s := one(t)
		ann := s.Buy(ledgertest.Fresh("Ann"))
		s.Buy(ledgertest.Fresh("bob"))
		s.wantCandidates("aNN@example.com", 1)

		// Older releases decode the column with its trailer.
		stored := ann.Row
		stored.Personal = s.query(sqlledger.Args{"id": ann.Row.ID[:]}, "SELECT personal FROM cartd_ledger_offers WHERE id = @id")[0][0].([]byte)
		decoded, err := stored.Checkout()
		s.Check(err)
		s.Equal("email", *decoded.Email, "Ann@example.com")

		for _, customer := range []string{"Ann", "bob", "eve"} {
			old := s.Buy(ledgertest.Fresh(customer)).Row
			s.query(sqlledger.Args{"id": old.ID[:], "old": old.Personal}, "UPDATE cartd_ledger_offers SET personal = @old WHERE id = @id")
		}
		s.wantCandidates("ann@example.com", 4)
		restored := other(t)
		restored.join(s)
		restored.wantCandidates("ann@example.com", 2)
		s.purgeAll(time.Now())
		s.wantCandidates("ann@example.com", 2)

		s.Erase("Ann")
		s.join(restored)
		s.wantCandidates("ann@example.com", 0)
	})
}

func TestEmailSearchWithoutTheIndex(t *testing.T) {
	s := onSQLite(t)
	s.Buy(ledgertest.Fresh("ann"))
	s.Buy(ledgertest.Fresh("bob"))
	s.query(nil, "DROP INDEX cartd_ledger_offers_email")
	s.wantCandidates("ann@example.com", 2)
}

func TestReminders(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s, now := open(t), time.Now()
		var idle []checkout.AbandonedCart
		for _, cart := range []map[string]string{
			{"email": "Zoë_&Co@shop.example"},
			{"email": "Zoë_&Co@shop.example", "customer_id": "zoe"},
			{"email": "other@shop.example", "note": "Zoë_&Co@shop.example"},
		} {
			body, err := json.Marshal(cart)
			s.Check(err)
			idle = append(idle, checkout.AbandonedCart{Cart: rules.NewID(), Customer: cart["customer_id"], UpdatedAt: now, Body: body})
		}
		_, err := s.l.Abandon(t.Context(), checkout.Search{Found: idle, Now: now})
		s.Check(err)
		found, err := s.l.Reminders(t.Context(), "zOË_&co@SHOP.example")
		if err != nil || len(found) != 1 || found[0].Cart != idle[0].Cart {
			t.Errorf("got %+v, %v; want the first cart", found, err)
		}
	})
}

func TestListPendingPayments(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s, paying := open(t), ledgertest.Fresh("")
		s.Open(ledgertest.Fresh(""))
		s.Open(paying)
		_, err := s.l.StartPayment(t.Context(), paying.Sale)
		s.Check(err)
		rows, _, err := s.l.List(t.Context(), checkout.Query{PaymentState: checkout.PaymentPending, Limit: 10})
		s.Check(err)
		s.Equal("pending", rows, []checkout.Row{s.Get(paying)})
	})
}
