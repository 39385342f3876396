//go:build e2e

package partition

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// person is a customer whose writes all contain the customer's name, so that the test can search for leftover data.
type person struct {
	name        string
	as          []string
	own, guests []harness.HeldCart
	checkouts   []string // paths
}

func (p *person) fill(n *harness.ClusterNode, c harness.HeldCart) {
	n.T.Helper()
	n.Operate(c, "add", "SKU-"+p.name, 1)
	p.setDetails(n, c)
}

func (p *person) setDetails(n *harness.ClusterNode, c harness.HeldCart) {
	n.T.Helper()
	harness.Expect(n.T, http.StatusOK, n.Process, "PATCH", c.Path(), fmt.Sprintf(`{"email":"%s@example.com","note":"for %[1]s","metadata":{"name":%[1]q}}`, p.name), c.As...)
}

func (p *person) shop(n *harness.ClusterNode, currency string) harness.HeldCart {
	n.T.Helper()
	c := n.CartOf(p.as, currency)
	p.fill(n, c)
	p.own, p.checkouts = append(p.own, c), append(p.checkouts, n.Offer(c))
	return c
}

// logIn buys one item as a guest, opens a second checkout without paying, and merges the guest cart into the given
// cart.
func (p *person) logIn(m *harness.Merchant, n *harness.ClusterNode, into harness.HeldCart) {
	n.T.Helper()
	guest := n.Guest("EUR")
	n.Operate(guest, "add", "SOLD", 1) // this SKU omits the name, because the ledger keeps sold lines
	p.setDetails(n, guest)
	paid := n.Offer(guest)
	harness.Expect(n.T, http.StatusOK, n.Process, "POST", paid+"/complete", "{}", m.BackEnd...)
	p.fill(n, guest)
	p.guests, p.checkouts = append(p.guests, guest), append(p.checkouts, paid, n.Offer(guest))
	n.Merge(guest, into)
}

// records returns the contents of all tables, files, logs and back-office responses of both regions, keyed by location.
func (w *twoRegions) records(people ...*person) map[string]string {
	w.T.Helper()
	all := make(map[string]string)
	for name, url := range map[string]string{"eu": w.eu.URL, "us": w.us.URL, "the ledger": w.ledger} {
		if url == "" {
			continue
		}
		conn := harness.ConnectTo(w.T, url)
		for _, table := range harness.TablesOf(w.T, conn) {
			var rows string
			harness.NoError(w.T, conn.QueryRow(w.T.Context(), "SELECT coalesce(string_agg(r::text, ' '), '') FROM "+table+" r").Scan(&rows))
			all["table "+table+" of "+name] = rows
		}
		harness.NoError(w.T, conn.Close(w.T.Context()))
	}
	paths := []string{"/v1/carts", "/v1/carts?state=merged", "/v1/checkouts"}
	for _, p := range people {
		paths = append(paths, p.checkouts...)
		for _, c := range slices.Concat(p.own, p.guests) {
			paths = append(paths, c.Path(), c.Path()+"/explanation")
		}
	}
	for i, m := range w.machines() {
		of := fmt.Sprint(" of node ", i)
		all["log"+of] = m.Output() + string(m.Page("/metrics")) + string(m.Page("/debug/cluster"))
		files, _ := filepath.Glob(filepath.Join(m.Dir, "*")) // the pattern is well-formed
		for _, file := range files {
			content, err := os.ReadFile(file)
			if !errors.Is(err, os.ErrNotExist) {
				harness.NoError(w.T, err)
			}
			all["file "+filepath.Base(file)+of] = string(content)
		}
		for _, path := range paths {
			all["answer "+path+of] = string(m.Must("GET", path, "", w.Office...).Body)
		}
	}
	return all
}

// foundIn lists the locations in records that contain p's name, one per line. It also searches for the name in
// hexadecimal, which is how PostgreSQL prints bytea values.
func (p *person) foundIn(records map[string]string) (places string) {
	for _, place := range slices.Sorted(maps.Keys(records)) {
		if text := records[place]; strings.Contains(text, p.name) || strings.Contains(text, hex.EncodeToString([]byte(p.name))) {
			places += place + "\n"
		}
	}
	return places
}

// TestLoginsAreErased erases a customer who has carts in three currencies and two merged guest carts, while the
// customer keeps shopping in a partitioned region. After healing, the customer's id, email address and SKUs must be
// gone everywhere. A second customer, who is not erased, proves that the search would find them.
func TestLoginsAreErased(t *testing.T) {
	harness.Build(t)
	t.Parallel()
	failingReceiver := httptest.NewServer(http.NotFoundHandler()) // keeps webhooks in the outbox
	t.Cleanup(failingReceiver.Close)
	w := newTwoRegions(t, pgtest.New(t), "", "--log-requests", "all",
		"--webhook-url", failingReceiver.URL, "--webhook-secret-file", filetest.New(t, "whsec_"+strings.Repeat("c2VjcmV0", 4)))
	eu, us := w.eu.Node(0), w.us.Node(0)
	erased, kept := &person{name: "ermengarde"}, &person{name: "konstantina"}
	for _, p := range []*person{erased, kept} {
		p.as = w.Login(p.name, time.Hour)
		p.logIn(w.Merchant, eu, p.shop(eu, "EUR"))
		p.shop(eu, "GBP")
		w.awaitCart(p.own[0], harness.Quantities{"SKU-" + p.name: 2})
	}
	w.cut()
	kept.shop(us, "USD")
	remoteCart := erased.shop(us, "USD")
	erased.logIn(w.Merchant, us, erased.own[0])
	harness.Expect(t, http.StatusNoContent, eu.Process, "DELETE", harness.CustomerPath(erased.name), "", w.Office...)
	erased.fill(us, remoteCart)
	seen := harness.Expect(t, http.StatusOK, us.Process, "GET", remoteCart.Path(), "", erased.as...).Header.Get("Cart-Context")
	if a := us.Must("POST", remoteCart.Path()+"/checkout", "", append(erased.as, "Cart-Context", seen)...); a.Status < http.StatusBadRequest {
		t.Errorf("the ledger accepted a checkout for an erased customer: %s", a.Body)
	}
	w.heal()

	// Do not request the erased carts until they are gone from tables and lists, because a request would help to erase
	// them.
	harness.Eventually(t, func() error {
		records := w.records()
		maps.DeleteFunc(records, func(place, _ string) bool { return strings.HasPrefix(place, "file ") })
		if places := erased.foundIn(records); places != "" {
			return fmt.Errorf("the erased customer was found in:\n%s", places)
		}
		return nil
	})
	for _, c := range erased.own {
		w.awaitProblem(c, "customer-erased")
	}
	for _, c := range erased.guests {
		w.awaitProblem(c, "cart-not-found")
	}
	for _, m := range w.us.Machines { // they use SQLite
		m.Stop()
		if code, _, stderr := harness.Cartd(t, "vacuum", "--data-dir", m.Dir); code != 0 {
			t.Fatalf("cartd vacuum: exit code %d: %s", code, stderr)
		}
		m.Start()
		w.us.AwaitLinked()
	}
	records := w.records(erased, kept)
	if places := erased.foundIn(records); places != "" {
		t.Errorf("the erased customer was found in:\n%s", places)
	}
	places := kept.foundIn(records)
	for _, want := range []string{"table carts of eu", "of the ledger", "file ", "answer /v1/carts of", "answer /v1/checkouts of", "/explanation"} {
		if !strings.Contains(places, want) {
			t.Errorf("the other customer was not found in %q, only in:\n%s", want, places)
		}
	}

	again := eu.CartOf(erased.as, "EUR")
	eu.Operate(again, "add", "MUG", 1)
	w.awaitCart(again, harness.Quantities{"MUG": 1})
}
