package main

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

var ledgerFull = flag.Bool("ledger.full", false, "crash at every statement of a sale, keep the ledger away for 30 s, and wait out a lease")

// purchase is a cart on its way through checkout.
type purchase struct {
	cart    string   // its id
	opening []string // headers
}

func purchaseOf(created answer) purchase {
	return purchase{created.cart.ID, []string{"Cart-Context", created.header.Get("Cart-Context"), "Idempotency-Key", rand.Text()}}
}

const twoTees = `{"currency":"EUR","line_items":[{"sku":"TEE-RED","quantity":2}]}`

func (p *process) newPurchase() purchase {
	p.t.Helper()
	return purchaseOf(expect(p.t, http.StatusCreated, p, "POST", "/v1/carts", twoTees))
}

func (u purchase) path() string { return "/v1/carts/" + u.cart }

func completion(checkoutID string) string { return "/v1/checkouts/" + checkoutID + "/complete" }

// pay opens and completes a checkout, or repeats that, and returns its id.
func (p *process) pay(u purchase) string {
	p.t.Helper()
	id := expect(p.t, http.StatusCreated, p, "POST", u.path()+"/checkout", "", u.opening...).cart.ID
	expect(p.t, http.StatusOK, p, "POST", completion(id), "{}")
	return id
}

// checkoutStates returns those of the checkouts of a cart, with blanks between.
func (p *process) checkoutStates(u purchase) string {
	p.t.Helper()
	var page struct{ Checkouts []struct{ State string } }
	if err := json.Unmarshal(expect(p.t, http.StatusOK, p, "GET", "/v1/checkouts?cart_id="+u.cart, "").body, &page); err != nil {
		p.t.Fatal(err)
	}
	var states []string
	for _, c := range page.Checkouts {
		states = append(states, c.State)
	}
	return strings.Join(states, " ")
}

func (p *process) awaitUnits(u purchase, want int) {
	p.t.Helper()
	await(p.t, fmt.Sprintf("cart %s has %d units", u.cart, want), func() bool {
		return expect(p.t, http.StatusOK, p, "GET", u.path(), "").cart.TotalQuantity == int64(want)
	})
}

// receiveWebhooks starts a receiver that checks signatures with the specification's own library, and answers with the status that
// take returns. It returns the arguments of nodes that send there.
func receiveWebhooks(t testing.TB, take func(r *http.Request, body []byte) int) []string {
	t.Helper()
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text()))
	verifier, err := standard.NewWebhook(secret)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the sender was killed
		}
		if err := verifier.Verify(body, r.Header); err != nil {
			t.Errorf("%v: %s", err, body)
		}
		w.WriteHeader(take(r, body))
	}))
	t.Cleanup(server.Close)
	return []string{"--webhook-url", server.URL, "--webhook-secret-file", filetest.New(t, secret)}
}

// cartdWebhooks runs that command and returns what it printed.
func cartdWebhooks(t testing.TB, where []string, args ...string) string {
	t.Helper()
	code, stdout, stderr := cli(t, "", slices.Concat([]string{"webhooks"}, args, where)...)
	if code != 0 {
		t.Fatalf("webhooks %v: exit code %d: %s", args, code, stderr)
	}
	return stdout
}

// onBothLedgers runs a test with the arguments for SQLite, and with those for PostgreSQL.
func onBothLedgers(t *testing.T, test func(t *testing.T, where []string)) {
	t.Run("SQLite", func(t *testing.T) {
		t.Parallel()
		test(t, []string{"--data-dir", t.TempDir()})
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		t.Parallel()
		test(t, []string{"--database-url", pgtest.New(t)})
	})
}
