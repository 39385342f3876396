//go:build e2e

package platform

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// person is a shopper whose carts and checkouts contain the name, so that a test can search for leftover data.
type person struct {
	name      string
	carts     []harness.HeldCart
	checkouts []string // paths
}

// pair is two instances on one database. Their webhooks fail, and thus stay in the outbox.
type pair struct {
	*harness.Merchant
	url  string
	a, b *harness.Process
}

func startPair(t *testing.T) *pair {
	p := &pair{Merchant: harness.NewMerchant(t), url: pgtest.New(t)}
	webhooks := harness.ReceiveWebhooks(t, func(*http.Request, []byte) int { return http.StatusBadGateway })
	args := p.Args(append(webhooks, "--database-url", p.url)...)
	p.a, p.b = harness.StartOn(t, args...), harness.StartOn(t, args...)
	return p
}

// shop uses a cart at both instances, and leaves a completed and an open checkout.
func (p *pair) shop(s *person, c harness.HeldCart) {
	p.T.Helper()
	p.a.Operate(c, "add", "SOLD", 1)
	harness.Expect(p.T, http.StatusOK, p.b, "PATCH", c.Path(), fmt.Sprintf(`{"email":"%s@example.com"}`, s.name), c.As...)
	sold := p.a.Offer(c)
	harness.Expect(p.T, http.StatusOK, p.b, "POST", sold+"/complete", "{}", p.BackEnd...)
	harness.Expect(p.T, http.StatusOK, p.a, "PATCH", c.Path(), fmt.Sprintf(`{"note":"for %s"}`, s.name), c.As...)
	p.a.Operate(c, "add", "UNSOLD", 1)
	s.carts = append(s.carts, c)
	s.checkouts = append(s.checkouts, sold, p.b.Offer(c))
}

func (p *pair) guest(name string) *person {
	s := &person{name: name}
	p.shop(s, p.a.Guest("EUR"))
	return s
}

// customer returns a shopper whose second cart is a customer's, into which the first was merged.
func (p *pair) customer(name string) *person {
	s := p.guest(name)
	own := p.b.CartOf(p.Login(name, time.Hour), "EUR")
	p.a.Merge(s.carts[0], own)
	p.shop(s, own)
	return s
}

// traces lists the tables, and the responses of an instance, that contain the shopper's name.
func (p *pair) traces(s *person, at *harness.Process) (places []string) {
	p.T.Helper()
	search := func(place, text string) {
		if strings.Contains(text, s.name) || strings.Contains(text, hex.EncodeToString([]byte(s.name))) {
			places = append(places, place)
		}
	}
	conn := harness.ConnectTo(p.T, p.url)
	for _, table := range harness.TablesOf(p.T, conn) {
		var rows string
		harness.NoError(p.T, conn.QueryRow(p.T.Context(), "SELECT coalesce(string_agg(r::text, ' '), '') FROM "+table+" r").Scan(&rows))
		search(table, rows)
	}
	harness.NoError(p.T, conn.Close(p.T.Context()))
	for _, path := range append([]string{"/v1/carts", "/v1/checkouts"}, s.checkouts...) {
		search(path, string(at.Must("GET", path, "", p.Office...).Body))
	}
	return places
}

// wantCartsErased checks that an instance neither shows nor changes the shopper's carts.
func (p *pair) wantCartsErased(s *person, at *harness.Process) {
	p.T.Helper()
	for _, c := range s.carts {
		status := http.StatusNotFound
		if c.As[0] == "Authorization" {
			status = http.StatusGone
		}
		harness.Expect(p.T, status, at, "GET", c.Path(), "", c.As...)
		harness.Expect(p.T, status, at, "POST", c.Path()+"/line-items", harness.OneTee, c.As...)
	}
}

// A shopper is erased at one instance while writing at the other, which has the carts in memory.
func TestErasureHoldsAtTheOtherInstance(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	guest, customer, kept := p.guest("gwendolyn"), p.customer("ermengarde"), p.customer("konstantina")
	guestPath := "/v1/guests?email=" + guest.name + "@example.com" // the deletion of a cart would wait for its order's webhook
	for s, path := range map[*person]string{guest: guestPath, customer: harness.CustomerPath(customer.name)} {
		last := s.carts[len(s.carts)-1]
		stopWriting := harness.Repeat(func() bool {
			_, err := p.b.Call("POST", last.Path()+"/line-items", harness.OneTee, last.As...)
			return err == nil
		})
		harness.Expect(t, http.StatusNoContent, p.a, "DELETE", path, "", p.Office...)
		p.wantCartsErased(s, p.b)
		stopWriting()
	}
	harness.Eventually(t, func() error {
		if places := slices.Concat(p.traces(guest, p.b), p.traces(customer, p.b)); len(places) > 0 {
			return fmt.Errorf("erased data is left in %v", places)
		}
		return nil
	})

	p.a.Kill()
	awaitAlone(t, p.b)
	for _, s := range []*person{guest, customer} {
		p.wantCartsErased(s, p.b)
		if places := p.traces(s, p.b); len(places) > 0 {
			t.Errorf("%s is back in %v", s.name, places)
		}
	}
	places := strings.Join(p.traces(kept, p.b), " ")
	for _, want := range append([]string{"carts", "cartd_ledger", "/v1/carts"}, kept.checkouts...) {
		if !strings.Contains(places, want) {
			t.Errorf("the shopper who was not erased is not in %s, only in %s", want, places)
		}
	}
}
