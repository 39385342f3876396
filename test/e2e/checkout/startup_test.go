//go:build e2e

package checkout

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func TestStandaloneNodeSellsAndSendsWebhooks(t *testing.T) {
	t.Parallel()
	var received harness.LogBuffer
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(&received, r.Body) }))
	defer receiver.Close()
	p := harness.Start(t, t.TempDir(), "--webhook-url", receiver.URL, "--webhook-secret-file", filetest.New(t, "whsec_"+harness.Keygen(t)),
		"--checkout-ttl", "1s", "--abandoned-after", "1s")
	p.SellAll(p.Create(1))
	p.OfferAll(p.AddToOwn("anna", 1))
	for _, event := range []string{"checkout.opened", "checkout.completed", "checkout.expired", "cart.abandoned"} {
		harness.Await(t, event, func() bool { return strings.Contains(received.String(), event) })
	}
}

func TestLedgerAtStartup(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t, "fsync=off")
	if p := harness.Launch(t, t.TempDir(), "--ledger-url", db.URL); p.ExitCode() != 1 || !strings.Contains(p.Output(), "fsync=off") {
		t.Errorf("with fsync=off: %s", p.Output())
	}
	db.Stop(t)
	p := harness.Start(t, t.TempDir(), "--ledger-url", db.URL, "--database-fsync-elsewhere")
	p.AwaitCheck("ledger", "connect")
	p.WantNoSale()
	db.Restart(t)
	p.SellAll(p.Create(1))
}

// TestRoleCannotCreateLedger simulates an upgrade from 0.1.0 with a database role that cannot create
// tables. The node must keep serving carts, and start selling once the owner has created the ledger's tables.
func TestRoleCannotCreateLedger(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t)
	asOwner := func(statements string) {
		t.Helper()
		if code, _, stderr := harness.Cartd(t, "migrate", "--database-url", db.URL); code != 0 {
			t.Fatal(stderr)
		}
		if err := pgtest.Exec(db.URL, statements+"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop"); err != nil {
			t.Fatal(err)
		}
	}
	asOwner(`CREATE ROLE shop LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC;
		DO $$ BEGIN EXECUTE (SELECT 'DROP TABLE ' || string_agg(tablename, ', ') FROM pg_tables WHERE tablename LIKE 'cartd_ledger%'); END $$;`)
	p := harness.Start(t, t.TempDir(), "--database-url", db.URL+"&user=shop")
	p.AwaitCheck("ledger", "cartd migrate")
	p.WantNoSale()
	p.AddToOwn("anna", 1)
	p.MustDo("GET", "/v1/customers/anna", "")
	p.MustDo("DELETE", "/v1/customers/anna", "")
	if code, stdout, _ := harness.Cartd(t, "status", "--admin", strings.TrimPrefix(p.Admin, "http://")); code != 0 {
		t.Errorf("cartd status fails, which would block a rolling upgrade:\n%s", stdout)
	}
	asOwner("")
	p.SellAll(p.Create(1))
}

func TestLedgersAreCompared(t *testing.T) {
	t.Parallel()
	key, url := strings.TrimSpace(harness.Keygen(t)), pgtest.New(t)
	first := harness.StartMember(t, key, nil, "--database-url", url, "--drain-time", "0s")
	first.SellAll(first.Create(1))
	other := harness.StartMember(t, key, []*harness.Member{first}, "--database-url", url, "--drain-time", "0s", "--ledger-url", pgtest.New(t))
	for _, m := range []*harness.Member{first, other} {
		m.AwaitCheck("ledger", "the nodes use different ledgers")
		m.WantNoSale()
		if !strings.Contains(m.Logs.String(), "the nodes use different ledgers") {
			t.Errorf("the log does not report the ledger mismatch:\n%s", m.Logs)
		}
	}
	other.Halt()
	first.SellAll(first.Create(1))
}

func TestDamagedLedgerDoesNotAffectCarts(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func([]byte) []byte{
		"garbage":   func([]byte) []byte { return bytes.Repeat([]byte("rubbish "), 1024) },
		"truncated": func(b []byte) []byte { return b[:len(b)/2] },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			p := harness.Start(t, dir)
			p.SellAll(p.AddToOwn("anna", 1))
			p.Terminate()
			file := filepath.Join(dir, "ledger.db")
			whole, err := os.ReadFile(file)
			if err = errors.Join(err, os.WriteFile(file, damage(whole), 0o600)); err != nil {
				t.Fatal(err)
			}

			p = harness.Start(t, dir)
			p.WantNoSale()
			p.AddToOwn("anna", 1)
			p.AwaitCheck("ledger", file)
			p.AwaitStatus(t, "cannot be opened, so checkout is unavailable: "+file)
			if a := p.Must("DELETE", "/v1/customers/anna", ""); a.Status != http.StatusServiceUnavailable {
				t.Errorf("erasure without the ledger: got %d %s, want 503", a.Status, a.Body)
			}
			if code := p.Terminate(); code != 0 || !strings.Contains(p.Output(), "cannot open the ledger") {
				t.Errorf("exit code %d; log:\n%s", code, p.Output())
			}
			if left, err := os.ReadFile(file); err != nil || !bytes.Equal(left, damage(whole)) {
				t.Errorf("the damaged file was modified (read error: %v)", err)
			}
		})
	}
}

func TestLedgerTimeout(t *testing.T) {
	t.Parallel()
	url := pgtest.Start(t).URL
	p := harness.Start(t, t.TempDir(), "--ledger-url", url, "--ledger-timeout", "10s")
	paid := p.OpenCheckout()
	// The delay exceeds both the default ledger timeout and the request timeout.
	harness.NoError(t, pgtest.Exec(url, `CREATE FUNCTION slow() RETURNS TRIGGER AS 'BEGIN PERFORM pg_sleep(2.5); RETURN NEW; END' LANGUAGE plpgsql;
		CREATE TRIGGER slow BEFORE INSERT ON cartd_ledger_uncleared FOR EACH ROW EXECUTE FUNCTION slow()`))
	p.MustDo("POST", paid+"/complete", "{}")
}
