package postgres

import (
	"strings"
	"testing"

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
