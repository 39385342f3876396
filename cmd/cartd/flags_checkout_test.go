package main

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
)

// offerAll asks for a checkout of what is in a cart, at a node with --dev.
func (p *process) offerAll(path string) answer {
	p.t.Helper()
	return p.must("POST", path+"/checkout", "", "Cart-Context", p.must("GET", path, "").header.Get("Cart-Context"))
}

// sellAll sells what is in a cart as soon as the node can, and returns the path of the checkout.
func (p *process) sellAll(path string) (checkout string) {
	p.t.Helper()
	await(p.t, "a checkout is completed", func() bool {
		if a := p.offerAll(path); a.status < 300 {
			checkout = "/v1/checkouts/" + a.cart.ID
		}
		return checkout != "" && p.must("POST", checkout+"/complete", "{}").status == http.StatusOK
	})
	return checkout
}

// wantNoSale checks that carts are served, and checkouts are not.
func (p *process) wantNoSale() {
	p.t.Helper()
	if a := p.offerAll(p.create(1)); a.problem.Type != "/problems/checkout-unavailable" || strings.Contains(string(a.body), "127.0.0.1") {
		p.t.Errorf("a checkout gets %d %s", a.status, a.body)
	}
}

func TestLoneNodeSellsAndTells(t *testing.T) {
	t.Parallel()
	var told logs
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(&told, r.Body) }))
	defer receiver.Close()
	p := start(t, t.TempDir(), "--webhook-url", receiver.URL, "--webhook-secret-file", filetest.New(t, "whsec_"+keygen(t)),
		"--checkout-ttl", "1s", "--abandoned-after", "1s")
	p.sellAll(p.create(1))
	p.offerAll(p.addToOwn("anna", 1))
	for _, event := range []string{"checkout.opened", "checkout.completed", "checkout.expired", "cart.abandoned"} {
		await(t, event, func() bool { return strings.Contains(told.String(), event) })
	}
}

func TestLedgerAtTheStart(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t, "fsync=off")
	if p := launch(t, t.TempDir(), "--ledger-url", db.URL); p.exitCode() != 1 || !strings.Contains(p.output(), "fsync=off") {
		t.Errorf("with fsync=off: %s", p.output())
	}
	db.Stop(t)
	p := start(t, t.TempDir(), "--ledger-url", db.URL, "--database-fsync-elsewhere")
	p.awaitCheck("ledger", "connect")
	p.wantNoSale()
	db.Restart(t)
	p.sellAll(p.create(1))
}

// A shop of the first release whose role may make no tables runs on, and sells once the owner has made them.
func TestRoleThatMayMakeNoLedger(t *testing.T) {
	t.Parallel()
	db := pgtest.Start(t)
	asOwner := func(statements string) {
		t.Helper()
		if code, _, stderr := cartd(t, "migrate", "--database-url", db.URL); code != 0 {
			t.Fatal(stderr)
		}
		if err := pgtest.Exec(db.URL, statements+"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop"); err != nil {
			t.Fatal(err)
		}
	}
	asOwner(`CREATE ROLE shop LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC;
		DO $$ BEGIN EXECUTE (SELECT 'DROP TABLE ' || string_agg(tablename, ', ') FROM pg_tables WHERE tablename LIKE 'cartd_ledger%'); END $$;`)
	p := start(t, t.TempDir(), "--database-url", db.URL+"&user=shop")
	p.awaitCheck("ledger", "cartd migrate")
	p.wantNoSale()
	p.addToOwn("anna", 1)
	p.mustDo("GET", "/v1/customers/anna", "")
	p.mustDo("DELETE", "/v1/customers/anna", "")
	if code, stdout, _ := cartd(t, "status", "--admin", strings.TrimPrefix(p.admin, "http://")); code != 0 {
		t.Errorf("a rolling upgrade would wait for ever:\n%s", stdout)
	}
	asOwner("")
	p.sellAll(p.create(1))
}

func TestLedgersAreCompared(t *testing.T) {
	t.Parallel()
	key, url := strings.TrimSpace(keygen(t)), pgtest.New(t)
	first := startMember(t, key, nil, "--database-url", url, "--drain-time", "0s")
	first.sellAll(first.create(1))
	other := startMember(t, key, []*member{first}, "--database-url", url, "--drain-time", "0s", "--ledger-url", pgtest.New(t))
	for _, m := range []*member{first, other} {
		m.awaitCheck("ledger", "the ledgers differ")
		if m.wantNoSale(); !strings.Contains(m.logs.String(), "the ledgers differ") {
			t.Errorf("the log does not say why:\n%s", m.logs)
		}
	}
	other.halt()
	first.sellAll(first.create(1))
}

func TestDamagedLedgerStopsNoCarts(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func([]byte) []byte{
		"no database": func([]byte) []byte { return bytes.Repeat([]byte("rubbish "), 1024) },
		"cut short":   func(b []byte) []byte { return b[:len(b)/2] },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			p := start(t, dir)
			p.sellAll(p.addToOwn("anna", 1))
			p.terminate()
			file := filepath.Join(dir, "ledger.db")
			whole, err := os.ReadFile(file)
			if err = errors.Join(err, os.WriteFile(file, damage(whole), 0o600)); err != nil {
				t.Fatal(err)
			}

			p = start(t, dir)
			p.wantNoSale()
			p.addToOwn("anna", 1)
			p.awaitCheck("ledger", file)
			p.awaitStatus(t, "cannot be opened, and nothing is sold: "+file)
			if a := p.must("DELETE", "/v1/customers/anna", ""); a.status != http.StatusServiceUnavailable {
				t.Errorf("an erasure that cannot reach her checkouts gets %d %s", a.status, a.body)
			}
			if code := p.terminate(); code != 0 || !strings.Contains(p.output(), "the ledger cannot be opened") {
				t.Errorf("exit code %d, after\n%s", code, p.output())
			}
			if left, err := os.ReadFile(file); err != nil || !bytes.Equal(left, damage(whole)) {
				t.Errorf("the file was not left alone: %v", err)
			}
		})
	}
}
