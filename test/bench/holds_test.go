//go:build release && linux

package bench

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/hold"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	flashBuyers = 32
	pricedCart  = `{"currency":"EUR","line_items":[{"sku":"SHOE","unit_price":{"amount":9900,"currency":"EUR"}}]}`
)

// BenchmarkHolds compares sales that all want one key with sales without holds, through a node with a PostgreSQL ledger.
func BenchmarkHolds(b *testing.B) {
	harness.Build(b)
	var res results
	defer res.print()
	start := func(b *testing.B) *pgtest.Server {
		return pgtest.Start(b, "fsync=on", "synchronous_commit=on")
	}

	b.Run("near", func(b *testing.B) {
		pg := start(b)
		res.compareHolds(b, "one key", pg.URL, pg.URL, 0.7)
	})
	b.Run("synchronous", func(b *testing.B) {
		pg := start(b)
		pg.StandbyWith(b, pgtest.Options{Settings: []string{"fsync=on"}})
		mustExec(b, pg.URL, "ALTER SYSTEM SET synchronous_standby_names = '*'")
		mustExec(b, pg.URL, "SELECT pg_reload_conf()")
		res.compareHolds(b, "one key, synchronous standby", pg.URL, pg.URL, 0)
	})
	b.Run("far", func(b *testing.B) {
		pg := start(b)
		proxy := &delayProxy{b, "127.0.0.1", 20 * time.Millisecond, new(delayErrors)}
		res.compareHolds(b, "one key, ledger 40 ms away", pg.URL, proxy.openDatabase(pg), 0.7)
	})
	b.Run("million", func(b *testing.B) {
		pg := start(b)
		p := startSeller(b, pg.URL)
		salesPerSecond(b, p, holdOn("old")) // creates the counter
		key := hold.HashOf("old")
		mustExec(b, pg.URL, `INSERT INTO cartd_ledger_holds
			SELECT decode(md5(n::TEXT), 'hex'), $1, 1, TRUE FROM generate_series(1, 1000000) AS n`, key[:])
		mustExec(b, pg.URL, "UPDATE cartd_ledger_hold_counters SET taken = taken + 1000000")
		mustExec(b, pg.URL, "CHECKPOINT")
		m := measurement{name: "sales of a key with a million sales, against a new key", unit: "×"}
		for round := range *benchRounds {
			m.values = append(m.values, salesPerSecond(b, p, holdOn("old"))/salesPerSecond(b, p, holdOn(strconv.Itoa(round))))
		}
		res.measurements = append(res.measurements, m)
	})
}

// compareHolds measures a node that reaches the database at direct through ledger.
func (res *results) compareHolds(b *testing.B, name, direct, ledger string, floor float64) {
	p := startSeller(b, ledger)
	salesPerSecond(b, p, holdOn("warm-up"))
	m := measurement{name: "sales of " + name + ", against no holds", unit: "×", floor: floor}
	var plain, loop []float64
	for round := range *benchRounds {
		plain = append(plain, salesPerSecond(b, p, ""))
		loop = append(loop, updatesPerSecond(b, direct))
		m.values = append(m.values, salesPerSecond(b, p, holdOn("hot"))/min(plain[round], loop[round]))
	}
	m.baseline = fmt.Sprintf("%.0f updates/s of one row; %.0f sales/s without holds", harness.SpreadOf(loop).Middle, harness.SpreadOf(plain).Middle)
	res.measurements = append(res.measurements, m)
}

func startSeller(b *testing.B, ledger string) *harness.Process {
	return harness.Start(b, b.TempDir(), "--ledger-url", fmt.Sprint(ledger, "&pool_max_conns=", flashBuyers+4), "--ledger-timeout", "10s")
}

func holdOn(key string) string {
	return fmt.Sprintf(`{"holds":[{"key":%q,"quantity":1,"limit":1000000000}]}`, key)
}

// salesPerSecond has each buyer create a cart, open a checkout with the given body, start a payment and complete it.
func salesPerSecond(b *testing.B, p *harness.Process, opening string) float64 {
	return perSecond(func(int) {
		u := harness.PurchaseOf(harness.Expect(b, http.StatusCreated, p, "POST", "/v1/carts", pricedCart))
		id := harness.Expect(b, http.StatusCreated, p, "POST", u.Path()+"/checkout", opening, u.Opening...).Cart.ID
		harness.Expect(b, http.StatusCreated, p, "POST", "/v1/checkouts/"+id+"/payments", "")
		harness.Expect(b, http.StatusOK, p, "POST", harness.CompletionPath(id), `{"attempt":1}`)
	})
}

// updatesPerSecond measures the most that any design with one counter could reach.
func updatesPerSecond(b *testing.B, database string) float64 {
	mustExec(b, database, "CREATE TABLE IF NOT EXISTS bare AS SELECT 0::BIGINT AS n")
	var connections [flashBuyers]*pgx.Conn
	for i := range connections {
		conn, err := pgx.Connect(b.Context(), database)
		if err != nil {
			b.Fatal(err)
		}
		defer func() { _ = conn.Close(context.WithoutCancel(b.Context())) }()
		connections[i] = conn
	}
	return perSecond(func(buyer int) {
		if _, err := connections[buyer].Exec(b.Context(), "UPDATE bare SET n = n + 1"); err != nil {
			b.Error(err)
		}
	})
}

// perSecond repeats f in flashBuyers goroutines, and returns the rate of calls.
func perSecond(f func(buyer int)) float64 {
	began := time.Now()
	var calls atomic.Int64
	var buyers sync.WaitGroup
	for i := range flashBuyers {
		buyers.Go(func() {
			for time.Since(began) < *benchDuration {
				f(i)
				calls.Add(1)
			}
		})
	}
	buyers.Wait()
	return float64(calls.Load()) / time.Since(began).Seconds()
}

func mustExec(b *testing.B, database, statement string, args ...any) {
	if err := pgtest.Exec(database, statement, args...); err != nil {
		b.Fatal(err)
	}
}
