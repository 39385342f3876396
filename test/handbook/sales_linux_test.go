package handbook

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// Drills for customers, the ledger and webhooks.

// fakeService starts a stand-in for a login service or a webhook receiver. It responds with body and the current value
// of status.
func (in *incident) fakeService(body string) (url string, status *atomic.Int64) {
	status = new(atomic.Int64)
	status.Store(http.StatusOK)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(status.Load()))
		_, _ = w.Write([]byte(body))
	}))
	in.t.Cleanup(s.Close)
	return s.URL, status
}

// createLedger creates a database on the site's PostgreSQL server and returns its URL.
func createLedger(s *harness.Site, name string) string {
	s.Administer("CREATE DATABASE " + name + " OWNER cartd")
	return strings.TrimSuffix(s.URL, "cartd") + name
}

func customersAreNotServed(in *incident) {
	jwks, anna := harness.NewLogin(in.t)
	url, login := in.fakeService(jwks)
	s := in.site(2, append(harness.TokenFlags("--jwks", url), "--customer-key-file", harness.NewKey(in.t), "--drain-time", "0s")...)
	in.start(s)
	a, b := s.Machines[0], s.Machines[1]
	a.AddToOwn("anna", 1)

	login.Store(http.StatusBadGateway)
	b.Restart("--customer-key-file", harness.NewKey(in.t))
	in.awaitStatus("differs from the key in use")
	in.awaitFiring("CartdCustomersUnserved", "CartdTokenKeysStale")
	b.Restart()
	in.awaitStatus("using the previous keys")
	b.AwaitOwn(200, "Authorization", anna)

	saved, _ := filepath.Glob(filepath.Join(b.Dir, "cartd-jwks-*.json"))
	for _, file := range saved {
		if err := os.Remove(file); err != nil {
			in.t.Fatal(err)
		}
	}
	b.Restart()
	in.awaitStatus("no keys are available to verify customer tokens")
	in.awaitResponse(b.Process, harness.OwnCart, 503, "customers-unavailable", "Authorization", anna)
	login.Store(http.StatusOK)
	b.AwaitOwn(200, "Authorization", anna)
}

func ledgerIsUnavailable(in *incident) {
	s := in.site(2, "--drain-time", "0s")
	right, stray := createLedger(s, "ledger"), createLedger(s, "stray")
	s.Args = append(s.Args, "--ledger-url", right)
	in.start(s)
	elsewhere := harness.Start(in.t, in.t.TempDir(), "--database-url", s.URL, "--ledger-url", stray)
	sale := elsewhere.SellAll(elsewhere.Create(1))
	elsewhere.Terminate()
	a, b := s.Machines[0], s.Machines[1]

	s.Administer("ALTER DATABASE ledger ALLOW_CONNECTIONS false")
	s.Administer("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'ledger'")
	in.awaitStatus("not responding, so checkout is unavailable")
	b.Restart("--ledger-url", stray)
	in.awaitStatus("the nodes use different ledgers")
	in.awaitFiring("CartdLedgerDown", "CartdLedgersDiffer")
	in.shoppers.Served()
	s.Administer("ALTER DATABASE ledger ALLOW_CONNECTIONS true")

	in.goToSection("The ledger is lost")
	b.Restart() // it learns from the cart database that the stray ledger was used last
	in.awaitStatus("is incomplete")
	in.awaitFiring("CartdLedgerIncomplete")
	in.awaitResponse(a.Process, sale, http.StatusServiceUnavailable, "checkout-unavailable")
	in.o.Set("FILE", filepath.Join(in.t.TempDir(), "ledger.dump"))
	in.o.Start(`pg_dump --format=custom --file="$FILE" ` + stray).Succeeds()
	in.o.Set("COPY", createLedger(s, "restored"))
	in.o.Set("CARTD_LEDGER_URL", right)
	in.o.Section("Restore the ledger or accept the loss").Run("pg_restore")
	a.SellAll(a.Create(1))
	a.MustDo("GET", sale, "")
}

func salesNeedIntervention(in *incident) {
	url, receiver := in.fakeService("")
	s := in.site(2, "--webhook-url", url, "--webhook-secret-file", filetest.New(in.t, "whsec_"+harness.Keygen(in.t)), "--drain-time", "0s")
	in.start(s)
	a, b := s.Machines[0], s.Machines[1]

	receiver.Store(http.StatusBadGateway)
	a.OpenCheckout()
	s.SQL("UPDATE cartd_ledger_outbox SET tries = 9, due_at = occurred_at") // makes the next attempt the last
	in.awaitStatus("failed permanently")
	a.OpenCheckout()
	in.awaitStatus("failed and waiting for a retry")
	s.SQL("UPDATE cartd_ledger_outbox SET occurred_at = occurred_at - 3600000")
	in.awaitStatus("undelivered")

	in.goToSection("Sold items stay in a cart")
	dir := in.t.TempDir() // the store of a node that the others cannot reach
	elsewhere := harness.Start(in.t, dir, "--ledger-url", s.URL)
	paying := elsewhere.OpenCheckout()
	elsewhere.Terminate()
	a.MustDo("POST", paying+"/complete", "{}")
	in.awaitStatus("completed but not yet cleared from their carts")

	in.goToSection("Items were sold twice")
	sale := filepath.Base(a.SellAll(a.Create(1)))
	id := "decode(translate('" + sale + "', '-_', '+/') || '==', 'base64')"
	harness.NoError(in.t, pgtest.Exec(s.Root, "UPDATE cartd_ledger_checkouts SET state = 'open', completed_at = NULL WHERE id = "+id+
		"; UPDATE cartd_ledger_sold SET checkout = decode(md5('another'), 'hex') WHERE checkout = "+id))
	// Both nodes retain the sale, and only the first to insert it again finds the conflict.
	in.awaitOutput(func() string { return a.Output() + b.Output() }, "items were sold twice while the ledger was missing this sale")
	in.awaitFiring("CartdWebhooksUnsent", "CartdWebhooksGivenUp", "CartdCartsUncleared", "CartdSoldTwice")
	a.Restart()
	b.Restart()
	harness.Start(in.t, dir, "--ledger-url", s.URL)

	in.goToSection("Webhooks are not delivered")
	receiver.Store(http.StatusOK)
	if list := in.Inline("cartd webhooks list").Succeeds(); !strings.Contains(list, "status 502") {
		in.t.Errorf("the list does not show the error:\n%s", list)
	}
	if output := in.Inline("cartd webhooks discard …").Succeeds(); !strings.Contains(output, "discarded: 1\n") {
		in.t.Errorf("discard printed %q, want one discarded webhook", output)
	}
	in.Inline("cartd webhooks resend --all").Succeeds()
}

func orderIsNotAcknowledged(in *incident) {
	url, receiver := in.fakeService("<html>Back soon</html>")
	s := in.site(2, "--webhook-url", url, "--webhook-secret-file", filetest.New(in.t, "whsec_"+harness.Keygen(in.t)), "--drain-time", "0s")
	in.start(s)
	a := s.Machines[0]

	a.SellAll(a.Create(1))
	in.awaitStatus("failed and waiting for a retry", "the response is a web page")

	receiver.Store(http.StatusGone)
	a.SellAll(a.Create(1))
	in.awaitText(in.status, "failed and waiting for a retry: 2")

	receiver.Store(http.StatusNoContent)
	in.Inline("cartd webhooks resend --all").Succeeds()
}
