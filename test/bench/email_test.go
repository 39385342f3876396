//go:build release && linux

package bench

import (
	"database/sql"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// These statements copy one cart and its checkout 1,000,000 times, each with its own id and a random email hash. The copies
// have the size and the index entries of real rows, but wrong checksums, so a node must not load them.
const (
	million   = "WITH RECURSIVE copies (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM copies WHERE n < 1000000) "
	cartCopy  = "revision, state, checksum, version, expires_at, expires_hour, kind, updated_at, {labels}"
	copyCarts = million + "INSERT INTO carts (id, email_hash, " + cartCopy + ") SELECT {id}, {number}, " + cartCopy +
		" FROM (SELECT * FROM carts WHERE email_hash IS NOT NULL LIMIT 1) AS original, copies"
	copyCheckouts = million + `INSERT INTO cartd_ledger_checkouts (id, cart, state, created_at, expires_at, completed_at)
			SELECT {id}, {id}, state, created_at + n, expires_at, completed_at + n
			FROM (SELECT * FROM cartd_ledger_checkouts LIMIT 1) AS original, copies;` +
		million + `INSERT INTO cartd_ledger_offers (id, goods, personal)
			SELECT {id}, goods, CAST(substr(personal, 1, length(personal) - 10) || {bytes} || substr(personal, 1, 2) AS {blob})
			FROM (SELECT * FROM cartd_ledger_offers LIMIT 1) AS original, copies`
)

// BenchmarkEmailSearch exports a guest over HTTP, among 1,000,000 carts and as many checkouts. slowest-ms includes the first
// request after a start.
func BenchmarkEmailSearch(b *testing.B) {
	b.Run("SQLite", func(b *testing.B) {
		dir := b.TempDir()
		searchByEmail(b, []string{"--data-dir", dir}, func() {
			copyInSQLite(b, dir, "cartd.db", copyCarts)
			copyInSQLite(b, dir, "ledger.db", copyCheckouts)
		})
	})
	b.Run("PostgreSQL", func(b *testing.B) {
		url := pgtest.Start(b, "shared_buffers=256MB").URL
		searchByEmail(b, []string{"--database-url", url}, func() { copyInPostgres(b, url, copyCarts+";"+copyCheckouts) })
	})
}

// copyInSQLite fills in the placeholders of statements, and runs them on a file of a stopped node.
func copyInSQLite(b *testing.B, dir, file, statements string) {
	dialect := strings.NewReplacer("{labels}", "labelled, email_checksum", "{id}", "unhex(printf('%08x%024x', n * 4000, n))",
		"{number}", "random()", "{bytes}", "randomblob(8)", "{blob}", "BLOB", "{text}", "hex(randomblob(12))")
	db, err := sql.Open("sqlite", filepath.Join(dir, file))
	harness.NoError(b, err)
	_, err = db.Exec("PRAGMA journal_mode = off; PRAGMA cache_size = -200000;" + dialect.Replace(statements))
	harness.NoError(b, err)
	harness.NoError(b, db.Close())
}

// copyInPostgres is like copyInSQLite.
func copyInPostgres(b *testing.B, url, statements string) {
	dialect := strings.NewReplacer("{labels}", "labelled_hour, hourly, filed_at, email_hour",
		"{id}", "int8send(n * 9000000000000) || int8send(n)",
		"{number}", "hashint8extended(n, 0)", "{bytes}", "int8send(hashint8extended(n, 0))", "{blob}", "BYTEA",
		"{text}", "left(md5(random()::TEXT), 24)")
	_, err := harness.ConnectTo(b, url).Exec(b.Context(), dialect.Replace(statements+"; ANALYZE"))
	harness.NoError(b, err)
}

func searchByEmail(b *testing.B, store []string, multiply func()) {
	const guests = 20
	p := harness.StartOn(b, store...)
	for i := range guests {
		path := cartPath + createLines(b, p, 2)
		p.Insist("PATCH", path, fmt.Sprintf(`{"email":"guest%d@shop.example","shipping_address":{"line1":"1 High Road","country":"DE"}}`, i))
		p.SellAll(path)
	}
	p.Terminate()
	multiply()
	p = harness.StartOn(b, store...)
	harness.Await(b, "the node is ready", func() bool { return p.ReadyStatus() == http.StatusOK })

	var slowest time.Duration
	for i := 0; b.Loop(); i++ {
		begin := time.Now()
		a := p.Must("GET", fmt.Sprintf("/v1/guests?email=GUEST%d@shop.example", i%guests), "")
		slowest = max(slowest, time.Since(begin))
		if found := harness.Decode[client.GuestExport](b, a); len(found.Carts) != 1 || len(found.Checkouts) != 1 {
			b.Fatalf("got %d %s, want one cart and one checkout", a.Status, a.Body)
		}
	}
	b.ReportMetric(slowest.Seconds()*1000, "slowest-ms")
}
