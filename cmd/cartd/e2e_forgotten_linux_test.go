package main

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
)

// person is a customer whose name is in all that she writes, so that it can be searched for.
type person struct {
	name        string
	as          []string
	own, guests []heldCart
	checkouts   []string // paths
}

func (p *person) fill(n *clusterNode, c heldCart) {
	n.t.Helper()
	n.operate(c, "add", "SKU-"+p.name, 1)
	p.sign(n, c)
}

func (p *person) sign(n *clusterNode, c heldCart) {
	n.t.Helper()
	expect(n.t, http.StatusOK, n.process, "PATCH", c.path(), fmt.Sprintf(`{"email":"%s@example.com","note":"for %[1]s","metadata":{"name":%[1]q}}`, p.name), c.as...)
}

func (p *person) shop(n *clusterNode, currency string) heldCart {
	n.t.Helper()
	c := n.cartOf(p.as, currency)
	p.fill(n, c)
	p.own, p.checkouts = append(p.own, c), append(p.checkouts, n.offer(c))
	return c
}

// logIn has her buy something as a guest, turn back from another payment, and merge that cart.
func (p *person) logIn(m *merchant, n *clusterNode, into heldCart) {
	n.t.Helper()
	guest := n.guest("EUR")
	n.operate(guest, "add", "SOLD", 1) // the ledger keeps what was sold
	p.sign(n, guest)
	paid := n.offer(guest)
	expect(n.t, http.StatusOK, n.process, "POST", paid+"/complete", "{}", m.backEnd...)
	p.fill(n, guest)
	p.guests, p.checkouts = append(p.guests, guest), append(p.checkouts, paid, n.offer(guest))
	n.merge(guest, into)
}

// records returns all that the regions keep, log and tell the back office, by its place.
func (w *continents) records(people ...*person) map[string]string {
	w.t.Helper()
	all := make(map[string]string)
	for name, url := range map[string]string{"eu": w.eu.url, "us": w.us.url, "the ledger": w.ledger} {
		if url == "" {
			continue
		}
		conn := connectTo(w.t, url)
		for _, table := range tablesOf(w.t, conn) {
			var rows string
			noError(w.t, conn.QueryRow(w.t.Context(), "SELECT coalesce(string_agg(r::text, ' '), '') FROM "+table+" r").Scan(&rows))
			all["table "+table+" of "+name] = rows
		}
		noError(w.t, conn.Close(w.t.Context()))
	}
	paths := []string{"/v1/carts", "/v1/carts?state=merged", "/v1/checkouts"}
	for _, p := range people {
		paths = append(paths, p.checkouts...)
		for _, c := range slices.Concat(p.own, p.guests) {
			paths = append(paths, c.path(), c.path()+"/explanation")
		}
	}
	for i, m := range w.machines() {
		of := fmt.Sprint(" of node ", i)
		all["log"+of] = m.output() + string(m.page("/metrics")) + string(m.page("/debug/cluster"))
		files, _ := filepath.Glob(filepath.Join(m.dir, "*")) // the pattern is well-formed
		for _, file := range files {
			content, err := os.ReadFile(file)
			if !errors.Is(err, os.ErrNotExist) {
				noError(w.t, err)
			}
			all["file "+filepath.Base(file)+of] = string(content)
		}
		for _, path := range paths {
			all["answer "+path+of] = string(m.must("GET", path, "", w.office...).body)
		}
	}
	return all
}

// foundIn returns the places that have her name, a line for each. PostgreSQL shows bytes in hexadecimal.
func (p *person) foundIn(records map[string]string) (places string) {
	for _, place := range slices.Sorted(maps.Keys(records)) {
		if text := records[place]; strings.Contains(text, p.name) || strings.Contains(text, hex.EncodeToString([]byte(p.name))) {
			places += place + "\n"
		}
	}
	return places
}

// TestLoginsAreErased: a customer with carts in three currencies and two merged ones is erased while a region is cut off, where
// she goes on shopping. After the heal nothing has her id, e-mail or SKUs. Another one shows that they would be found.
func TestLoginsAreErased(t *testing.T) {
	build(t)
	t.Parallel()
	deaf := httptest.NewServer(http.NotFoundHandler()) // so that webhooks stay in the outbox
	t.Cleanup(deaf.Close)
	w := newContinents(t, pgtest.New(t), "", "--log-requests", "all",
		"--webhook-url", deaf.URL, "--webhook-secret-file", filetest.New(t, "whsec_"+strings.Repeat("c2VjcmV0", 4)))
	eu, us := w.eu.node(0), w.us.node(0)
	erased, kept := &person{name: "ermengarde"}, &person{name: "konstantina"}
	for _, p := range []*person{erased, kept} {
		p.as = w.login(p.name, time.Hour)
		p.logIn(w.merchant, eu, p.shop(eu, "EUR"))
		p.shop(eu, "GBP")
		w.show(p.own[0], bySKU{"SKU-" + p.name: 2})
	}
	w.cut()
	kept.shop(us, "USD")
	abroad := erased.shop(us, "USD")
	erased.logIn(w.merchant, us, erased.own[0])
	expect(t, http.StatusNoContent, eu.process, "DELETE", customerPath(erased.name), "", w.office...)
	erased.fill(us, abroad)
	seen := expect(t, http.StatusOK, us.process, "GET", abroad.path(), "", erased.as...).header.Get("Cart-Context")
	if a := us.must("POST", abroad.path()+"/checkout", "", append(erased.as, "Cart-Context", seen)...); a.status < http.StatusBadRequest {
		t.Errorf("the ledger has erased her, and takes %s", a.body)
	}
	w.heal()

	// Nobody asks for her carts before they are gone from tables and lists, which would help with that.
	eventually(t, func() error {
		records := w.records()
		maps.DeleteFunc(records, func(place, _ string) bool { return strings.HasPrefix(place, "file ") })
		if places := erased.foundIn(records); places != "" {
			return fmt.Errorf("she is in:\n%s", places)
		}
		return nil
	})
	for _, c := range erased.own {
		w.refuse(c, "customer-erased")
	}
	for _, c := range erased.guests {
		w.refuse(c, "cart-not-found")
	}
	for _, m := range w.us.machines { // which scrubs their files now, not within a quarter of an hour
		m.restart()
		w.us.awaitLinked()
	}
	records := w.records(erased, kept)
	if places := erased.foundIn(records); places != "" {
		t.Errorf("she is in:\n%s", places)
	}
	places := kept.foundIn(records)
	for _, want := range []string{"table carts of eu", "of the ledger", "file ", "answer /v1/carts of", "answer /v1/checkouts of", "/explanation"} {
		if !strings.Contains(places, want) {
			t.Errorf("who was not erased is in no %q:\n%s", want, places)
		}
	}

	again := eu.cartOf(erased.as, "EUR")
	eu.operate(again, "add", "MUG", 1)
	w.show(again, bySKU{"MUG": 1})
}
