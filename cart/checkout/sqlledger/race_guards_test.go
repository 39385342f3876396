package sqlledger_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/internal/testutil/holdtest"
	"cartd/internal/testutil/pgtest"
)

// races maps the names of tests to their bodies. Each gets an offer with a hold, which is not opened yet.
type races map[string]func(arena, ledgertest.Offer)

// run runs the tests on one schema, because a migration takes longer than many races.
func (all races) run(t *testing.T, l *sqlledger.Ledger, gate *pgx.Conn) {
	empty := "DELETE FROM cartd_ledger_carts; DELETE FROM cartd_ledger_deferred_erasures; DELETE FROM cartd_ledger_searches;"
	for _, table := range racedTables {
		empty += "DELETE FROM cartd_ledger_" + table + ";"
	}

	for _, name := range slices.Sorted(maps.Keys(all)) {
		t.Run(name, func(t *testing.T) {
			if _, err := gate.Exec(t.Context(), empty); err != nil {
				t.Fatal(err)
			}
			s := shop{ledgertest.Shop{TB: t, Ledger: l}, l}
			all[name](arena{s, gate}, holdtest.Fresh("alice", shoe(1, 9)))
		})
	}
}

// TestGuards puts a rival between a request's reads and its write, for each row lock and each condition of that write.
func TestGuards(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)

	// Each connection plans the statements anew, and a race needs only two. With a lag, the ledger would reinsert the sales that
	// each test deletes.
	s := openTraced(t, url+"&pool_max_conns=2", 0)

	gate, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { s.Check(gate.Close(t.Context())) }()

	t.Run("open", func(t *testing.T) { openingRaces.run(t, s.l, gate) })
	t.Run("pay", func(t *testing.T) { paymentRaces.run(t, s.l, gate) })
	t.Run("settle", func(t *testing.T) { settlementRaces.run(t, s.l, gate) })
	t.Run("complete", func(t *testing.T) { completionRaces.run(t, s.l, gate) })
	t.Run("cancel", func(t *testing.T) { cancellationRaces.run(t, s.l, gate) })
	t.Run("expire", func(t *testing.T) { expiryRaces.run(t, s.l, gate) })
	t.Run("purge", func(t *testing.T) { purgeRaces.run(t, s.l, gate) })
	t.Run("join", func(t *testing.T) { joinRaces.run(t, s.l, gate) })
}
