package cart

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// TicketTime is for how long a ticket opens a cart to a new follower.
const TicketTime = time.Minute

// ticketSkew is how far the clock of the node that made a ticket may be ahead.
const ticketSkew = time.Minute

// wireTicketSecrets is the version that nodes announce from which on they know [Options.TicketSecrets].
const wireTicketSecrets = 2

// Ticket lets its bearer follow one cart, for where a token cannot be sent or would be seen: in an URL.
type Ticket struct {
	cart    rules.ID
	expires uint32 // in seconds of Unix time
	mac     [sha256.Size]byte
}

const ticketSize = 4 + sha256.Size

var ticketText = base64.RawURLEncoding.Strict()

// Ticket returns a ticket for a cart to who may read it. It makes a customer's cart that there is not yet, for
// a ticket does not tell whose that would be.
func (s *Service) Ticket(ctx context.Context, id rules.ID, a Access, c *rules.Context) (t Ticket, err error) {
	state, err := s.Read(ctx, id, a, c)
	if err == nil && len(state.VV) == 0 {
		err = s.touch(ctx, id, a)
	}
	if err != nil {
		return Ticket{}, err
	}
	t = Ticket{cart: id, expires: uint32(s.clock.Moment().Add(TicketTime).Unix())}
	t.mac = t.sign(s.ticketKeys(state)[0])
	return t, nil
}

// ParseTicket reads the text form of a ticket for a cart.
func ParseTicket(id rules.ID, text string) (Ticket, error) {
	var raw [ticketSize]byte
	if len(text) != ticketText.EncodedLen(ticketSize) {
		return Ticket{}, rules.ErrMalformedID
	}
	if n, err := ticketText.Decode(raw[:], []byte(text)); err != nil || n != ticketSize {
		return Ticket{}, rules.ErrMalformedID
	}
	return Ticket{cart: id, expires: binary.BigEndian.Uint32(raw[:]), mac: [sha256.Size]byte(raw[4:])}, nil
}

func (t Ticket) String() string {
	raw := binary.BigEndian.AppendUint32(make([]byte, 0, ticketSize), t.expires)
	return ticketText.EncodeToString(append(raw, t.mac[:]...))
}

// Expires is when the ticket ends.
func (t Ticket) Expires() time.Time { return time.Unix(int64(t.expires), 0).UTC() }

// sign returns what proves that a node made the ticket. [RFC 2104]
func (t Ticket) sign(key []byte) (mac [sha256.Size]byte) {
	h := hmac.New(sha256.New, key)
	h.Write([]byte("cartd: follow"))
	h.Write(t.cart[:])
	h.Write(binary.BigEndian.AppendUint32(nil, t.expires))
	h.Sum(mac[:0])
	return mac
}

// ticketKeys returns the keys that tickets for a cart are taken under; they are made with the first. Nodes of the first
// release know only the hash of the cart's token, which every backup has: that counts for as long as one of them is there.
func (s *Service) ticketKeys(state *crdt.State) [][]byte {
	hash, ok := rules.TokenHash(state)
	var secrets [][]byte
	if s.ticketSecrets != nil {
		if secrets = s.ticketSecrets(); !ok || s.AllKnow(wireTicketSecrets) {
			return secrets
		}
	}
	if !ok {
		hash = rand.Text() // anybody could sign with an empty key
	}
	return append([][]byte{[]byte(hash)}, secrets...)
}

// current reports whether t has not ended, and ends no later than one that a node has just made.
func (t Ticket) current(now time.Time) bool {
	left := t.Expires().Sub(now)
	return left > 0 && left <= TicketTime+ticketSkew
}

// signedBy reports whether t was made with one of the keys.
func (t Ticket) signedBy(keys [][]byte) bool {
	return slices.ContainsFunc(keys, func(key []byte) bool {
		mac := t.sign(key)
		return hmac.Equal(t.mac[:], mac[:])
	})
}
