//go:build release && linux

package bench

import (
	"fmt"
	"net/http"
	"os/exec"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// copyPayments gives each copy of copyCheckouts a failed attempt and a paid one, with references as long as Stripe's.
const copyPayments = million + `INSERT INTO cartd_ledger_payments (checkout, started, failed, paid_by, started_at, revision, reference)
		SELECT {id}, started, failed, paid_by, started_at + n, revision, 'pi_' || {text}
		FROM (SELECT * FROM cartd_ledger_payments LIMIT 1) AS original, copies;` +
	million + `INSERT INTO cartd_ledger_attempts (checkout, attempt, started_at, reference)
		SELECT {id}, attempt, started_at + n, 'pi_' || {text}
		FROM (SELECT * FROM cartd_ledger_attempts LIMIT 1) AS original, copies`

// BenchmarkReferenceSearch finds a checkout over HTTP by the reference of its first or second payment attempt, among
// 1,000,000 checkouts. Release 0.4.0 has written the ledger. upgrade-s is the time that this build then takes to start and
// to index the references, and slowest-ms includes the first request.
func BenchmarkReferenceSearch(b *testing.B) {
	const copies = copyCheckouts + ";" + copyPayments
	b.Run("SQLite", func(b *testing.B) {
		dir := b.TempDir()
		store := []string{"--data-dir", dir}
		sales := sellWithPreviousRelease(b, store)
		copyInSQLite(b, dir, "ledger.db", copies)
		searchByReference(b, store, sales, func() {}) // a node indexes a SQLite ledger before it serves
	})
	b.Run("PostgreSQL", func(b *testing.B) {
		url := pgtest.Start(b, "shared_buffers=256MB").URL
		store := []string{"--database-url", url}
		sales := sellWithPreviousRelease(b, store)
		copyInPostgres(b, url, copies)
		db := harness.ConnectTo(b, url)
		searchByReference(b, store, sales, func() {
			const valid = "SELECT count(*) FROM pg_index WHERE indisvalid AND indexrelid::regclass::text LIKE 'cartd_ledger_%_reference'"
			harness.Await(b, "the references are indexed", func() bool {
				var indexes int
				harness.NoError(b, db.QueryRow(b.Context(), valid).Scan(&indexes))
				return indexes == 2
			})
		})
	})
}

// sale is a payment's reference, and the path of its checkout.
type sale struct{ reference, checkout string }

// sellWithPreviousRelease completes some checkouts with 0.4.0, each on its second payment attempt.
func sellWithPreviousRelease(b *testing.B, store []string) (sales []sale) {
	p := harness.LaunchCommand(b, exec.Command(released.Fourth.Program(b), append(harness.ServeArgs(), store...)...))
	for i := range 20 {
		cart := cartPath + createLines(b, p, 2)
		var checkout string
		harness.Await(b, "a checkout opens", func() bool {
			checkout = p.OfferAll(cart).Header.Get("Location")
			return checkout != ""
		})
		for attempt := 1; attempt <= 2; attempt++ {
			reference := fmt.Sprintf("pi_%022d_%d", i, attempt)
			p.MustDo("POST", checkout+"/payments", "")
			p.MustDo("PATCH", fmt.Sprint(checkout, "/payments/", attempt), `{"reference":"`+reference+`"}`)
			if attempt == 1 {
				p.MustDo("POST", checkout+"/payments/1/fail", "")
			}
			sales = append(sales, sale{reference, checkout})
		}
		p.MustDo("POST", checkout+"/complete", `{"attempt":2}`)
	}
	p.Terminate()
	return sales
}

func searchByReference(b *testing.B, store []string, sales []sale, awaitIndexes func()) {
	harness.Build(b)
	started := time.Now()
	p := harness.StartOn(b, store...)
	harness.Await(b, "the node is ready", func() bool { return p.ReadyStatus() == http.StatusOK })
	awaitIndexes()
	upgrade := time.Since(started)

	var slowest time.Duration
	for i := 0; b.Loop(); i++ {
		want := sales[i%len(sales)]
		begin := time.Now()
		a := p.MustDo("GET", "/v1/checkouts?payment_reference="+want.reference, "")
		slowest = max(slowest, time.Since(begin))
		if found := harness.Decode[client.CheckoutList](b, a).Checkouts; len(found) != 1 || "/v1/checkouts/"+found[0].ID != want.checkout {
			b.Fatalf("got %s, want %s", a.Body, want.checkout)
		}
	}
	b.ReportMetric(slowest.Seconds()*1000, "slowest-ms")
	b.ReportMetric(upgrade.Seconds(), "upgrade-s")
}
