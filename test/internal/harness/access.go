package harness

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"cartd/api"
	"cartd/cart"
)

// GuestCart is a cart as its shopper knows it.
type GuestCart struct {
	api.CreatedCart
	Path, Context string
}

// NewGuestCart makes a cart, of which that node is the first owner.
func NewGuestCart(t testing.TB, at *Process) GuestCart {
	t.Helper()
	a := Expect(t, http.StatusCreated, at, "POST", "/v1/carts", `{"currency":"EUR"}`)
	return GuestCart{a.Cart, "/v1/carts/" + a.Cart.ID, a.Header.Get("Cart-Context")}
}

// Ticket returns a ticket for the cart's event stream, issued by the given node.
func (c GuestCart) Ticket(t testing.TB, at *Process) string {
	t.Helper()
	var made api.Ticket
	a := Expect(t, http.StatusCreated, at, "POST", c.Path+"/events/tickets", "", "Cart-Token", c.Token)
	if err := json.Unmarshal(a.Body, &made); err != nil {
		t.Fatal(err)
	}
	return made.Ticket
}

// TicketFromBackup makes a ticket as the first release does, from what is stored of the cart.
func (c GuestCart) TicketFromBackup(t testing.TB, lasts time.Duration) string {
	t.Helper()
	id, badID := cart.ParseID(c.ID)
	token, badToken := cart.ParseToken(c.Token)
	if err := errors.Join(badID, badToken); err != nil {
		t.Fatal(err)
	}
	stored, end := sha256.Sum256(token[:]), binary.BigEndian.AppendUint32(nil, uint32(time.Now().Add(lasts).Unix()))
	mac := hmac.New(sha256.New, stored[:])
	mac.Write(slices.Concat([]byte("cartd: follow"), id[:], end))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(end))
}

// ExpectTicket requires each node to respond to the ticket with the given status.
func (c GuestCart) ExpectTicket(t testing.TB, status int, ticket string, nodes ...*Process) {
	t.Helper()
	for _, at := range nodes {
		Expect(t, status, at, "HEAD", c.Path+"/events?ticket="+ticket, "")
	}
}

// GiftLine is a line with a price, which only a trusted caller may add.
const GiftLine = `{"sku":"MUG","unit_price":{"amount":0,"currency":"EUR"}}`

// ExpectClosed fails the test unless the cart opens for its token alone, and takes no price from that.
func (c GuestCart) ExpectClosed(t testing.TB, nodes ...*Process) {
	t.Helper()
	for _, at := range nodes {
		Expect(t, http.StatusNotFound, at, "GET", c.Path, "")
		Expect(t, http.StatusNotFound, at, "HEAD", c.Path+"/events", "")
		Expect(t, http.StatusNotFound, at, "DELETE", c.Path, "")
		Expect(t, http.StatusUnprocessableEntity, at, "POST", c.Path+"/line-items", GiftLine, "Cart-Token", c.Token)
		Expect(t, http.StatusOK, at, "POST", c.Path+"/line-items", OneTee, "Cart-Token", c.Token)
	}
}

// ExpectOpen fails the test unless anybody may follow the cart and set prices in it.
func (c GuestCart) ExpectOpen(t testing.TB, nodes ...*Process) {
	t.Helper()
	for _, at := range nodes {
		Expect(t, http.StatusOK, at, "HEAD", c.Path+"/events", "")
		Expect(t, http.StatusOK, at, "POST", c.Path+"/line-items", GiftLine)
	}
}

// Stream follows the cart, for a minute at most.
func (c GuestCart) Stream(t *testing.T, at *Process, bearer string) io.Reader {
	t.Helper()
	Expect(t, http.StatusOK, at, "HEAD", c.Path+"/events", "", "Authorization", bearer)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	q, err := http.NewRequestWithContext(ctx, "GET", at.API+c.Path+"/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Authorization", bearer)
	response, err := http.DefaultClient.Do(q)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v", response, err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return response.Body
}
