package quote

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"cartd/cart/rules"
)

// identify sets the ID of q, the quote for the cart v, from the given total and adjustments.
func (q *Quote) identify(v *rules.View, total int64, adjustments []Adjustment) {
	codes := codeAmounts(adjustments)
	q.ID = idOf(v, total, q.Repriced, codes)
	if codes != "" {
		q.otherID = idOf(v, total, q.Repriced, "")
	}
}

// HasID reports whether a node may have issued id for this quote. A client may have stored an ID of release 0.4.0, which
// does not cover the amounts of codes.
func (q *Quote) HasID(id string) bool { return id != "" && (id == q.ID || id == q.otherID) }

// codeAmounts encodes the sum of each code's adjustments. The total does not imply them: it stays 0 while a gift card pays.
func codeAmounts(adjustments []Adjustment) string {
	sums := make(map[string]int64)
	var codes []string
	for _, a := range adjustments {
		if a.DiscountCode != "" {
			sums[a.DiscountCode] += a.Amount
			codes = append(codes, a.DiscountCode)
		}
	}
	slices.Sort(codes)
	var amounts idFields
	for _, code := range slices.Compact(codes) {
		amounts.add(code, strconv.FormatInt(sums[code], 10))
	}
	return string(amounts)
}

// idSize is the number of bytes of the hash in an ID.
const idSize = 16

// idOf hashes the terms of a purchase that a context does not cover. All of them are in the response that has the ID.
// The cart's id is a salt, so that an ID alone neither confirms a guessed address nor links the carts of one person.
//
// Nodes of different releases must agree on the result. To cover a new term, add a field that is empty unless the
// term is used.
func idOf(v *rules.View, total int64, repriced []rules.LineView, codes string) string {
	email, _ := v.Email()
	option, _ := v.ShippingOption()
	shipping, _ := v.ShippingAddress()
	billing, _ := v.BillingAddress()

	var terms idFields
	terms.add("cart", v.ID.String())
	terms.add("currency", v.Currency)
	terms.add("total", strconv.FormatInt(total, 10))
	terms.add("email", email)
	terms.add("shipping_option", option)
	terms.addAddress("shipping_address.", &shipping)
	terms.addAddress("billing_address.", &billing)
	terms.add("line_item_ids", selectionKey(selectedLines(v)))
	terms.addPrices(repriced)
	terms.add("codes", codes)

	sum := sha256.Sum256(terms)
	return base64.RawURLEncoding.EncodeToString(sum[:idSize])
}

// idFields is a sequence of names and values, each preceded by its length as a uvarint.
type idFields []byte

// add appends a field, unless its value is empty.
func (f *idFields) add(name, value string) {
	if value == "" {
		return
	}
	for _, text := range [...]string{name, value} {
		*f = binary.AppendUvarint(*f, uint64(len(text)))
		*f = append(*f, text...)
	}
}

func (f *idFields) addAddress(prefix string, a *rules.Address) {
	f.add(prefix+"name", a.Name)
	f.add(prefix+"company", a.Company)
	f.add(prefix+"line1", a.Line1)
	f.add(prefix+"line2", a.Line2)
	f.add(prefix+"city", a.City)
	f.add(prefix+"region", a.Region)
	f.add(prefix+"postal_code", a.PostalCode)
	f.add(prefix+"country", a.Country)
	f.add(prefix+"phone", a.Phone)
	f.add(prefix+"tax_id", a.TaxID)
}

func (f *idFields) addPrices(lines []rules.LineView) {
	var prices []string
	for _, l := range lines {
		prices = append(prices, l.ID.String()+"="+strconv.FormatInt(l.UnitPrice, 10))
	}
	slices.Sort(prices) // regions may not agree on the line order yet
	f.add("prices", strings.Join(prices, ","))
}
