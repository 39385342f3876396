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

	"cartd/api/client"
	"cartd/cart/rules"
)

// GuestCart is a guest cart with its token, its URL path and the context of its creation.
type GuestCart struct {
	client.CreatedCart
	Path, Context string
}

// NewGuestCart creates a guest cart at the given node, which becomes its first owner.
func NewGuestCart(t testing.TB, at *Process) GuestCart {
	t.Helper()
	a := Expect(t, http.StatusCreated, at, "POST", "/v1/carts", `{"currency":"EUR"}`)
	return GuestCart{a.Cart, "/v1/carts/" + a.Cart.ID, a.Header.Get("Cart-Context")}
}

// Ticket returns a ticket for the cart's event stream, issued by the given node.
func (c GuestCart) Ticket(t testing.TB, at *Process) string {
	t.Helper()
	var made client.Ticket
	a := Expect(t, http.StatusCreated, at, "POST", c.Path+"/events/tickets", "", "Cart-Token", c.Token)
	if err := json.Unmarshal(a.Body, &made); err != nil {
		t.Fatal(err)
	}
	return made.Ticket
}

// TicketFromBackup signs a ticket with the token's hash. That hash is stored with the cart,
// so a backup is enough to derive this ticket.
func (c GuestCart) TicketFromBackup(t testing.TB, ttl time.Duration) string {
	t.Helper()
	id, badID := rules.ParseID(c.ID)
	token, badToken := rules.ParseToken(c.Token)
	if err := errors.Join(badID, badToken); err != nil {
		t.Fatal(err)
	}
	stored, end := sha256.Sum256(token[:]), binary.BigEndian.AppendUint32(nil, uint32(time.Now().Add(ttl).Unix()))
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

// GiftLine is the body of a request that adds a line with an explicit price. Only a trusted caller may send it.
const GiftLine = `{"sku":"MUG","unit_price":{"amount":0,"currency":"EUR"}}`

// ExpectClosed checks that each node requires the cart's token, and rejects an explicit price from the token's holder.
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

// ExpectOpen checks that each node lets an anonymous caller stream the cart's events and set prices.
func (c GuestCart) ExpectOpen(t testing.TB, nodes ...*Process) {
	t.Helper()
	for _, at := range nodes {
		Expect(t, http.StatusOK, at, "HEAD", c.Path+"/events", "")
		Expect(t, http.StatusOK, at, "POST", c.Path+"/line-items", GiftLine)
	}
}

// Stream opens the cart's event stream with the given Authorization header. The stream is closed after a minute at
// most.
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
		t.Fatalf("cannot open the event stream: response %v, error %v", response, err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return response.Body
}
