package checkout

import (
	"bytes"

	"github.com/vmihailenco/msgpack/v5"

	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// The fields that row format 1 has no place for follow its value in Row.Goods and Row.Personal, as an extension: a
// msgpack map, which is omitted if it is empty. A [Ledger] treats the bytes as opaque, so its erasures, purges, backups and
// restores cover the extensions.
//
// Decoders ignore unknown keys, so a later release may add some. They also ignore what follows the extension, where
// package sqlledger stores a trailer.

type goodsExtension struct {
	Adjustments    []storedAdjustment `msgpack:"adjustments,omitempty"`
	ShippingOption *string            `msgpack:"shipping_option,omitempty"`
	OptionsErased  bool               `msgpack:"options_erased,omitempty"`
	Holds          []storedHold       `msgpack:"holds,omitempty"`
	Selected       bool               `msgpack:"selected,omitempty"`
	Handoff        string             `msgpack:"handoff,omitempty"`
	CatalogPriced  []int              `msgpack:"catalog_priced,omitempty"`
	Country        string             `msgpack:"country,omitempty"`
}

type personalExtension struct {
	ShippingAddress *storedAddress `msgpack:"shipping_address,omitempty"`
	BillingAddress  *storedAddress `msgpack:"billing_address,omitempty"`
	PrivateMetadata []storedPair   `msgpack:"private_metadata,omitempty"`
	HoldKeys        []string       `msgpack:"hold_keys,omitempty"` // in the order of goodsExtension.Holds
}

// The stored types fix the keys of the types that they are converted from.
type (
	storedAdjustment struct {
		Type         string       `msgpack:"type"`
		Label        string       `msgpack:"label"`
		Amount       int64        `msgpack:"amount"`
		Included     bool         `msgpack:"included,omitempty"`
		DiscountCode string       `msgpack:"code,omitempty"`
		Line         rules.LineID `msgpack:"line"`
		Metadata     []storedPair `msgpack:"metadata,omitempty"`
	}
	storedAddress struct {
		Name       string `msgpack:"name,omitempty"`
		Company    string `msgpack:"company,omitempty"`
		Line1      string `msgpack:"line1,omitempty"`
		Line2      string `msgpack:"line2,omitempty"`
		City       string `msgpack:"city,omitempty"`
		Region     string `msgpack:"region,omitempty"`
		PostalCode string `msgpack:"postal_code,omitempty"`
		Country    string `msgpack:"country"`
		Phone      string `msgpack:"phone,omitempty"`
		TaxID      string `msgpack:"tax_id,omitempty"`
	}
	storedHold struct {
		Key          string       `msgpack:"-"`
		Hash         hold.Hash    `msgpack:"hash"`
		Quantity     int64        `msgpack:"quantity"`
		Limit        int64        `msgpack:"limit"`
		Line         rules.LineID `msgpack:"line"`
		DiscountCode string       `msgpack:"code,omitempty"`
	}
	storedPair struct {
		Name  string `msgpack:"name"`
		Value string `msgpack:"value"`
	}
)

func (c *Checkout) extensions() (goodsExtension, personalExtension) {
	g := goodsExtension{
		ShippingOption: c.ShippingOption, OptionsErased: c.optionsErased, Selected: c.Selected, Handoff: c.handoff,
		CatalogPriced: c.catalogPriced, Country: c.country,
	}
	p := personalExtension{ShippingAddress: (*storedAddress)(c.ShippingAddress), BillingAddress: (*storedAddress)(c.BillingAddress)}
	for _, a := range c.Adjustments {
		g.Adjustments = append(g.Adjustments, storeAdjustment(a))
	}
	p.PrivateMetadata = storePairs(c.PrivateMetadata)
	for _, h := range c.Holds {
		g.Holds = append(g.Holds, storedHold(h))
		p.HoldKeys = append(p.HoldKeys, h.Key)
	}
	return g, p
}

func (c *Checkout) setExtensions(g goodsExtension, p personalExtension) {
	c.ShippingOption = g.ShippingOption
	c.ShippingAddress, c.BillingAddress = (*rules.Address)(p.ShippingAddress), (*rules.Address)(p.BillingAddress)
	c.optionsErased = g.OptionsErased
	c.Selected = g.Selected
	c.handoff = g.Handoff
	c.catalogPriced = g.CatalogPriced
	c.country = g.Country
	c.claim.Lines = c.selection()
	for _, a := range g.Adjustments {
		c.Adjustments = append(c.Adjustments, loadAdjustment(a))
	}
	c.PrivateMetadata = loadPairs(p.PrivateMetadata)
	for i, h := range g.Holds {
		if i < len(p.HoldKeys) {
			h.Key = p.HoldKeys[i]
		}
		c.Holds = append(c.Holds, hold.Hold(h))
	}
}

func storeAdjustment(a quote.Adjustment) storedAdjustment {
	s := storedAdjustment{Type: a.Type, Label: a.Label, Amount: a.Amount, Included: a.Included, DiscountCode: a.DiscountCode, Line: a.Line}
	if a.Metadata != nil {
		s.Metadata = storePairs(*a.Metadata)
	}
	return s
}

func loadAdjustment(s storedAdjustment) quote.Adjustment {
	a := quote.Adjustment{Type: s.Type, Label: s.Label, Amount: s.Amount, Included: s.Included, DiscountCode: s.DiscountCode, Line: s.Line}
	if len(s.Metadata) > 0 {
		a.Metadata = new(loadPairs(s.Metadata))
	}
	return a
}

func storePairs(pairs []rules.Pair) (stored []storedPair) {
	for _, p := range pairs {
		stored = append(stored, storedPair(p))
	}
	return stored
}

func loadPairs(stored []storedPair) (pairs []rules.Pair) {
	for _, p := range stored {
		pairs = append(pairs, rules.Pair(p))
	}
	return pairs
}

// appendExtension appends the encoding of an extension to b, unless the extension is empty.
func appendExtension(b []byte, extension any) []byte {
	const emptyMap = "\x80"
	var encoded bytes.Buffer
	enc := msgpack.NewEncoder(&encoded)
	enc.UseCompactInts(true)
	if err := enc.Encode(extension); err != nil {
		panic(err) // unreachable: plain values are encoded into memory
	}
	if encoded.String() == emptyMap {
		return b
	}
	return append(b, encoded.Bytes()...)
}
