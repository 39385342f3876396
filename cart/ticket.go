package cart

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"math"
	"time"

	"cartd/cart/rules"
)

// TicketTime is how long a ticket can be used to start following a cart.
const TicketTime = time.Minute

// ticketSkew is how far the clock of the issuing node may be ahead.
const ticketSkew = time.Minute

// Ticket is a short-lived credential for following one cart. It is meant for URLs, where the cart's token would be
// exposed.
//
// Its proof has one of two forms. They are equally long, because the API promises a ticket's length:
//   - the HMAC of the cart id and the expiry, for credentials that never expire;
//   - a deadline for following, in 4 bytes of Unix seconds, and the first 28 bytes of an HMAC that also covers it.
type Ticket struct {
	cart    rules.ID
	expires uint32 // Unix time in seconds
	proof   [sha256.Size]byte
}

const ticketSize = 4 + sha256.Size

var ticketText = base64.RawURLEncoding.Strict()

// Ticket issues a ticket to a caller that may read the cart. If it is a customer's cart that does not exist yet, Ticket
// creates it, because a ticket does not identify the customer. If the caller's credentials expire, the ticket expires
// no later, and passes that time on to [Follower.Deadline].
func (s *Service) Ticket(ctx context.Context, id rules.ID, a Access, c *rules.Context) (t Ticket, err error) {
	state, err := s.Read(ctx, id, a, c)
	if err == nil && len(state.VV) == 0 {
		err = s.touch(ctx, id, a)
	}
	if err != nil {
		return Ticket{}, err
	}
	t = Ticket{cart: id, expires: uint32(s.env.Clock.Moment().Add(TicketTime).Unix())}
	key := s.ticketSecrets()[0]
	deadline := s.followDeadline(a, state)
	if deadline.IsZero() {
		t.proof = t.sign(key)
		return t, nil
	}

	seconds := uint32(min(max(deadline.Unix(), 0), math.MaxUint32))
	t.expires = min(t.expires, seconds)
	t.proof = t.signWithDeadline(key, seconds)
	return t, nil
}

// ParseTicket decodes the result of [Ticket.String] for the cart id. It does not verify the signature.
func ParseTicket(id rules.ID, text string) (Ticket, error) {
	var raw [ticketSize]byte
	if len(text) != ticketText.EncodedLen(ticketSize) {
		return Ticket{}, rules.ErrMalformedID
	}
	if n, err := ticketText.Decode(raw[:], []byte(text)); err != nil || n != ticketSize {
		return Ticket{}, rules.ErrMalformedID
	}
	return Ticket{cart: id, expires: binary.BigEndian.Uint32(raw[:]), proof: [sha256.Size]byte(raw[4:])}, nil
}

func (t Ticket) String() string {
	raw := binary.BigEndian.AppendUint32(make([]byte, 0, ticketSize), t.expires)
	return ticketText.EncodeToString(append(raw, t.proof[:]...))
}

// Expires returns the time at which the ticket becomes invalid.
func (t Ticket) Expires() time.Time { return time.Unix(int64(t.expires), 0).UTC() }

// sign returns the HMAC of the ticket's cart id and expiry. [RFC 2104]
func (t Ticket) sign(key []byte) (mac [sha256.Size]byte) {
	h := hmac.New(sha256.New, key)
	h.Write([]byte("cartd: follow"))
	h.Write(t.cart[:])
	h.Write(binary.BigEndian.AppendUint32(nil, t.expires))
	h.Sum(mac[:0])
	return mac
}

// signWithDeadline returns the proof of a ticket that allows following until deadline, in Unix seconds.
func (t Ticket) signWithDeadline(key []byte, deadline uint32) (proof [sha256.Size]byte) {
	binary.BigEndian.PutUint32(proof[:], deadline)
	h := hmac.New(sha256.New, key)
	h.Write([]byte("cartd: follow until"))
	h.Write(t.cart[:])
	h.Write(binary.BigEndian.AppendUint32(nil, t.expires))
	h.Write(proof[:4])
	copy(proof[4:], h.Sum(nil))
	return proof
}

// randomTicketSecrets returns the default of [Options.TicketSecrets].
func randomTicketSecrets() func() [][]byte {
	secrets := [][]byte{[]byte(rand.Text())}
	return func() [][]byte { return secrets }
}

// current reports whether t has not expired, and does not expire later than a newly issued ticket could.
func (t Ticket) current(now time.Time) bool {
	left := t.Expires().Sub(now)
	return left > 0 && left <= TicketTime+ticketSkew
}

// verify reports whether one of the keys signed t. It also returns the ticket's deadline, or zero if it has none.
func (t Ticket) verify(keys [][]byte) (deadline time.Time, ok bool) {
	seconds := binary.BigEndian.Uint32(t.proof[:])
	for _, key := range keys {
		if want := t.sign(key); hmac.Equal(t.proof[:], want[:]) {
			return time.Time{}, true
		}
		if want := t.signWithDeadline(key, seconds); hmac.Equal(t.proof[:], want[:]) {
			return time.Unix(int64(seconds), 0), true
		}
	}
	return time.Time{}, false
}
