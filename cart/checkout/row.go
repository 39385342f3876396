package checkout

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"cartd/cart/rules"
)

// Row is the stored form of a checkout.
type Row struct {
	Head
	Goods    []byte // the encoded offer without personal data, and the keys that its sale claims
	Personal []byte // the encoded note, email address, addresses and metadata; empty after an erasure

	// EarlierAttempts has the number, start time and reference of the payment attempts before the latest, oldest first.
	// It may be incomplete, because releases up to 0.3.0 did not keep them.
	EarlierAttempts []Payment
	// Watches has the watches of the attempts that nodes started through the shop's payment endpoint, oldest first.
	Watches []Watch `json:",omitempty"`
}

// Size returns the bytes of the row's offer. The other fields are small.
func (r Row) Size() int { return len(r.Goods) + len(r.Personal) }

// rowFormat is the first byte of Row.Goods and Row.Personal. It is followed by msgpack with structs encoded as arrays,
// so any change to the fields of goods, personal or their nested types requires a new format. New fields go into
// the extensions that follow (see goodsExtension).
const rowFormat = 1

type goods struct {
	Offer rules.Offer // without personal data
	Claim rules.Claim
	Turns []Turn
}

type personal struct {
	Note, Email *string
	Metadata    []rules.Pair
	OfLines     [][]rules.Pair
}

// Row encodes c for storage in a ledger.
func (c *Checkout) Row() Row {
	o, p := c.Offer, personal{Note: c.Note, Email: c.Email, Metadata: c.Metadata}
	o.Note, o.Email, o.Metadata, o.Lines = nil, nil, nil, slices.Clone(o.Lines)
	for i := range o.Lines {
		p.OfLines = append(p.OfLines, o.Lines[i].Metadata)
		o.Lines[i].Metadata = nil
	}
	gx, px := c.extensions()
	row := Row{
		Head:            c.Head,
		Goods:           appendExtension(encode(&goods{o, c.claim, c.turns}), gx),
		EarlierAttempts: c.earlierAttempts,
		Watches:         c.Watches,
	}
	if !c.erased {
		row.Personal = appendExtension(encode(&p), px)
	}
	return row
}

// Checkout decodes the row. It returns an error if the row is damaged or in a newer format.
func (r Row) Checkout() (*Checkout, error) {
	var g goods
	var p personal
	var gx goodsExtension
	var px personalExtension
	err := decode(r.Goods, &g, &gx)
	if err == nil && len(r.Personal) > 0 {
		err = decode(r.Personal, &p, &px)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot decode checkout %s: %w", r.ID, err)
	}
	c := &Checkout{Head: r.Head, Offer: g.Offer, Watches: r.Watches, earlierAttempts: r.EarlierAttempts, claim: g.Claim, turns: g.Turns}
	c.erased = len(r.Personal) == 0
	c.setPayments(time.Time{})
	c.setExtensions(gx, px)
	c.Note, c.Email, c.Metadata = p.Note, p.Email, p.Metadata
	for i := range min(len(c.Lines), len(p.OfLines)) {
		c.Lines[i].Metadata = p.OfLines[i]
	}
	return c, nil
}

func encode(v any) []byte {
	b := bytes.NewBuffer(append(make([]byte, 0, 1<<10), rowFormat))
	enc := msgpack.NewEncoder(b)
	enc.UseArrayEncodedStructs(true)
	enc.UseCompactInts(true)
	if err := enc.Encode(v); err != nil {
		panic(err) // unreachable: plain values are encoded into memory
	}
	return b.Bytes()
}

// decode decodes the value of row format 1 into v, and the extension that may follow it.
func decode(b []byte, v, extension any) error {
	if len(b) == 0 || b[0] != rowFormat {
		return errors.New("the row is damaged or was written by a newer release")
	}
	rest, err := decodeValue(b[1:], v)
	if err == nil && len(rest) > 0 {
		_, err = decodeValue(rest, extension)
	}
	return err
}

// decodeValue decodes the first msgpack value in b, and returns the remaining bytes.
func decodeValue(b []byte, v any) (rest []byte, err error) {
	// Skip over the value first, to verify that no declared length exceeds the input.
	r := bytes.NewReader(b)
	if err := msgpack.NewDecoder(r).Skip(); err != nil {
		return nil, err
	}
	return b[len(b)-r.Len():], msgpack.Unmarshal(b, v)
}

// Sale reconstructs the [Sale] that completed the row, for example to reinsert it into a ledger that has lost it.
func (r Row) Sale() (Sale, error) {
	c, err := r.Checkout()
	if err != nil {
		return Sale{}, err
	}
	sale := c.sale(r.CompletedAt)
	sale.OrderID = r.OrderID
	return sale, nil
}

func (c *Checkout) sale(now time.Time) Sale {
	return Sale{ID: c.ID, Keys: c.claim.Keys, Turns: c.turns, Now: now, Holds: c.Holds}
}

// digest returns the hash by which the ledger recognizes that the same offer is already open. It is equal for offers of
// one cart that have the same entries, contents, adjustments, holds, addresses and shipping option, in any line order, and
// no sale between them. Rewriting a discount code or the note, even with the same value, changes the digest, because
// selling the earlier offer would leave the new write in the cart. Private metadata does not count.
func (c *Checkout) digest() Hash {
	offer := c.Offer
	offer.Lines = slices.Clone(offer.Lines) // sort a copy, because regions may not agree on the line order yet
	slices.SortFunc(offer.Lines, func(a, b rules.OfferLine) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	parts := []any{c.Cart, &offer, c.claim.Keys, c.claim.Terms, c.turns}

	// A checkout without extensions has the same digest in every release.
	g, p := c.extensions()
	p.PrivateMetadata = nil
	g.Country = ""        // the addresses have it
	g.CatalogPriced = nil // it depends on the line order, and the claim's terms already have a back end's prices
	for i := range g.Holds {
		g.Holds[i].Line = rules.LineID{} // the first line of a SKU depends on the line order
	}
	if extensions := appendExtension(appendExtension(nil, g), p); len(extensions) > 0 {
		parts = append(parts, extensions)
	}
	return hashOf(parts...)
}

func hashOf(parts ...any) Hash {
	sum := sha256.Sum256(encode(parts))
	return Hash(sum[:len(Hash{})])
}
