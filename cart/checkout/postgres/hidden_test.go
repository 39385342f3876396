package postgres

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/hold"
	"cartd/internal/testutil/holdtest"
)

// TestRowSecurityCannotCauseOverselling checks a role that may write the holds, but sees none of their rows.
func TestRowSecurityCannotCauseOverselling(t *testing.T) {
	pg := startServer(t)
	owner := open(t, pg.URL, Options{})
	late := holdtest.Fresh("", shoe(1, 1))
	owner.Open(late)
	owner.Buy(holdtest.Fresh("", shoe(1, 1)))
	execute(t, pg.URL, "CREATE ROLE shop LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO shop")
	for _, table := range []string{"cartd_ledger_holds", "cartd_ledger_hold_counters"} {
		execute(t, pg.URL, "ALTER TABLE "+table+" ENABLE ROW LEVEL SECURITY; CREATE POLICY blind ON "+table+" USING (FALSE) WITH CHECK (TRUE)")
	}
	n := open(t, strings.Replace(pg.URL, "cartd@", "shop@", 1), Options{})
	if _, _, err := n.l.Sell(t.Context(), late.Sale); err == nil {
		t.Error("the sale did not fail")
	}
	if _, err := n.l.StartPayment(t.Context(), late.Sale); err == nil {
		t.Error("the payment attempt did not fail")
	}
	owner.wantShoes(1, 0)
}

// Additions cannot copy a policy that names a column.
func TestRoleWithAPolicyOnColumns(t *testing.T) {
	for name, policies := range map[string]string{
		"permissive": "CREATE POLICY nodes ON cartd_ledger_checkouts TO shop USING (id IS NOT NULL)",
		"restrictive": `CREATE POLICY everyone ON cartd_ledger_checkouts USING (TRUE);
			CREATE POLICY nodes ON cartd_ledger_checkouts AS RESTRICTIVE USING (id IS NOT NULL)`,
	} {
		t.Run(name, func(t *testing.T) {
			pg := startServer(t)
			createOlderLedger(t, pg.URL)
			execute(t, pg.URL, `CREATE ROLE shop LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO shop;
				ALTER TABLE cartd_ledger_checkouts ENABLE ROW LEVEL SECURITY;`+policies)
			owner := open(t, pg.URL, Options{})
			n := open(t, strings.Replace(pg.URL, "cartd@", "shop@", 1), Options{})

			n.Buy(ledgertest.Fresh(""))
			limited := holdtest.Fresh("", shoe(1, 1))
			owner.Open(limited)
			if err := n.l.CheckHolds(t.Context(), limited.Sale.Holds, nil); !errors.Is(err, hold.ErrNoTables) {
				t.Errorf("holds: got %v, want %v", err, hold.ErrNoTables)
			}
			plain := ledgertest.Fresh("")
			n.Open(plain)
			if _, err := n.l.StartPayment(t.Context(), plain.Sale); !errors.Is(err, checkout.ErrNoPayments) {
				t.Errorf("an attempt: got %v, want %v", err, checkout.ErrNoPayments)
			}
			waiting := n.l.AwaitingMigration()
			if !slices.Contains(waiting, "payment attempts") || !slices.Contains(waiting, "holds and sales limits") {
				t.Errorf("got the waiting features %q, want payments and holds", waiting)
			}

			owner.StartPayment(plain)
			if _, _, err := n.l.Sell(t.Context(), plain.Sale); err == nil {
				t.Error("a sale overlooked the attempt of another role")
			}
			n.await("the node names the cause", func() bool {
				_, err := n.l.ID(t.Context())
				return err != nil && strings.Contains(err.Error(), "row security")
			})

			execute(t, pg.URL, `DO $$ DECLARE name TEXT; BEGIN
				FOR name IN SELECT tablename FROM pg_policies WHERE policyname = 'nodes' AND qual = 'false' LOOP
					EXECUTE format('ALTER POLICY nodes ON %I USING (TRUE)', name);
				END LOOP; END $$`)
			n.await("the node notices the policies", func() bool { return n.l.CheckHolds(t.Context(), limited.Sale.Holds, nil) == nil })
			n.StartPayment(limited)
			n.Sell(limited)
			owner.wantShoes(1, 0)
		})
	}
}

func TestOwnerWithAForcedPolicyOnColumns(t *testing.T) {
	pg := startServer(t)
	execute(t, pg.URL, "CREATE ROLE shop LOGIN; GRANT CREATE ON SCHEMA public TO shop")
	url := strings.Replace(pg.URL, "cartd@", "shop@", 1)
	createOlderLedger(t, url)
	execute(t, url, `ALTER TABLE cartd_ledger_checkouts ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
		CREATE POLICY nodes ON cartd_ledger_checkouts TO shop USING (id IS NOT NULL)`)
	n := open(t, url, Options{})
	n.Sell(n.Reserve(holdtest.Fresh("", shoe(1, 1))))
	n.wantShoes(1, 0)
}
