package main

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

// The drills of customers, the ledger and webhooks.

// service stands in for a login or a receiver of webhooks, which answers with the status that it is given.
func (in *incident) service(body string) (url string, status *atomic.Int64) {
	status = new(atomic.Int64)
	status.Store(http.StatusOK)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(status.Load()))
		_, _ = w.Write([]byte(body))
	}))
	in.t.Cleanup(s.Close)
	return s.URL, status
}

// ledger makes a database beside that of the carts, and returns its URL.
func (s *site) ledger(name string) string {
	s.administer("CREATE DATABASE " + name + " OWNER cartd")
	return strings.TrimSuffix(s.url, "cartd") + name
}

func customersAreNotServed(in *incident) {
	jwks, anna := newLogin(in.t)
	url, login := in.service(jwks)
	s := in.site(2, append(tokenFlags("--jwks", url), "--customer-key-file", newKey(in.t), "--drain-time", "0s")...)
	in.open(s)
	a, b := s.machines[0], s.machines[1]
	a.addToOwn("anna", 1)

	login.Store(http.StatusBadGateway)
	b.restart("--customer-key-file", newKey(in.t))
	in.sees("is not that of the nodes that serve")
	in.fires("CartdCustomersUnserved", "CartdTokenKeysStale")
	b.restart()
	in.sees("there are no keys for their tokens")
	in.gets(b.process, ownCart, 503, "customers-unavailable", "Authorization", anna)
	login.Store(http.StatusOK)
	b.awaitOwn(200, "Authorization", anna)
}

func nothingIsSold(in *incident) {
	s := in.site(2, "--drain-time", "0s")
	right, stray := s.ledger("ledger"), s.ledger("stray")
	elsewhere := start(in.t, in.t.TempDir(), "--database-url", s.url, "--ledger-url", stray)
	sale := elsewhere.sellAll(elsewhere.create(1))
	elsewhere.terminate()
	s.args = append(s.args, "--ledger-url", right)
	in.open(s)
	a, b := s.machines[0], s.machines[1]

	s.administer("ALTER DATABASE ledger ALLOW_CONNECTIONS false")
	s.administer("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'ledger'")
	in.sees("does not answer, and nothing is sold")
	b.restart("--ledger-url", stray)
	in.sees("the ledgers differ")
	in.fires("CartdLedgerDown", "CartdLedgersDiffer")
	in.shoppers.served()
	s.administer("ALTER DATABASE ledger ALLOW_CONNECTIONS true")

	in.turnTo("The ledger is lost")
	in.o.Set("FILE", filepath.Join(in.t.TempDir(), "ledger.dump"))
	in.o.Start(`pg_dump --format=custom --file="$FILE" ` + stray).Succeeds()
	in.o.Set("COPY", s.ledger("restored"))
	in.o.Set("CARTD_LEDGER_URL", right)
	in.Run("pg_restore")
	b.restart()
	a.sellAll(a.create(1))
	a.mustDo("GET", sale, "")
}

func salesNeedAPerson(in *incident) {
	url, receiver := in.service("")
	s := in.site(2, "--webhook-url", url, "--webhook-secret-file", filetest.New(in.t, "whsec_"+keygen(in.t)), "--drain-time", "0s")
	in.open(s)
	a, b := s.machines[0], s.machines[1]

	receiver.Store(http.StatusGone)
	a.offerAll(a.create(1))
	in.sees("given up")
	receiver.Store(http.StatusBadGateway)
	a.offerAll(a.create(1))
	s.sql("UPDATE cartd_ledger_outbox SET occurred_at = occurred_at - 3600000")
	in.sees("not delivered yet")

	in.turnTo("A cart still has what was sold")
	dir := in.t.TempDir() // of a node that is out of reach
	elsewhere := start(in.t, dir, "--ledger-url", s.url)
	paying := elsewhere.offerAll(elsewhere.create(1)).header.Get("Location")
	elsewhere.terminate()
	a.mustDo("POST", paying+"/complete", "{}")
	in.sees("whose units are still in their carts")

	in.turnTo("Something was sold twice")
	sale := filepath.Base(a.sellAll(a.create(1)))
	id := "decode(translate('" + sale + "', '-_', '+/') || '==', 'base64')"
	noError(in.t, pgtest.Exec(s.root, "UPDATE cartd_ledger_checkouts SET state = 'open', completed_at = NULL WHERE id = "+id+
		"; UPDATE cartd_ledger_sold SET checkout = decode(md5('another'), 'hex') WHERE checkout = "+id))
	// Both nodes retain the sale, and only the first to insert it again finds the conflict.
	in.reads(func() string { return a.output() + b.output() }, "something was sold again while the ledger had lost its sale")
	in.fires("CartdWebhooksUnsent", "CartdWebhooksGivenUp", "CartdCartsUncleared", "CartdSoldTwice")
	a.restart()
	b.restart()
	start(in.t, dir, "--ledger-url", s.url)

	in.turnTo("Webhooks are not delivered")
	receiver.Store(http.StatusOK)
	for _, id := range regexp.MustCompile(`checkout_\S+`).FindAllString(in.Inline("cartd webhooks list").Succeeds(), -1) {
		in.o.Set("ID", id)
		in.Inline("cartd webhooks resend …").Succeeds()
	}
}
