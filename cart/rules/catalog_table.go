package rules

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

const (
	pricePageSize = 64 << 10 // bytes
	maxPricePages = 1<<32/pricePageSize - 1
	// offerOverhead is what an offer takes at most beside its SKU, title and image: nine numbers and a currency.
	priceOverhead = 9*binary.MaxVarintLen64 + 3
)

// offerTable is a hash table of offers by their canonical SKUs. They are packed into pages, so that they take little
// more than their text, and the garbage collector has nothing to follow. The place of one is its offset in all pages plus 1.
type priceTable struct {
	pages [][]byte
	last  map[uint32]uint32 // by hash, the place of the last offer with it
}

// packedOffer is an offer in its page. A text that it does not have is nil.
type packedPrice struct {
	previous                    uint32 // the place of the one before it with the same hash, or 0
	prices                      schedule
	sku, currency, title, image []byte
}

func hashSKU(canonical string) uint32 { return uint32(xxhash.Sum64String(canonical)) }

// add enters an offer that has been checked, and reports whether there was room.
func (t *priceTable) add(sku string, d Details, prices schedule) bool {
	if n := len(t.pages); n == 0 || len(t.pages[n-1])+priceOverhead+MaxSKU+MaxTitle+MaxImageURL > pricePageSize {
		if n == maxPricePages {
			return false
		}
		t.pages = append(t.pages, make([]byte, 0, pricePageSize))
	}
	if t.last == nil {
		t.last = make(map[uint32]uint32)
	}
	i, hash := len(t.pages)-1, hashSKU(CanonicalSKU(sku))
	page := t.pages[i]
	place := uint32(i)*pricePageSize + uint32(len(page)) + 1
	for _, n := range [...]int64{int64(t.last[hash]), prices.regular, prices.sale, prices.from, prices.until} {
		page = binary.AppendVarint(page, n)
	}
	for _, text := range [...]*string{&sku, &d.UnitPrice.Currency, d.Title, d.ImageURL} {
		if text == nil {
			page = binary.AppendVarint(page, -1)
		} else {
			page = append(binary.AppendVarint(page, int64(len(*text))), *text...)
		}
	}
	t.pages[i], t.last[hash] = page, place
	return true
}

func (t *priceTable) at(place uint32) packedPrice {
	rest := t.pages[(place-1)/pricePageSize][(place-1)%pricePageSize:]
	number := func() int64 {
		n, size := binary.Varint(rest)
		rest = rest[size:]
		return n
	}
	text := func() (b []byte) {
		if n := number(); n >= 0 {
			b, rest = rest[:n], rest[n:]
		}
		return b
	}
	return packedPrice{uint32(number()), schedule{number(), number(), number(), number()}, text(), text(), text(), text()}
}

// find returns the offer in a currency that is spelt as sku, else the first one of the same product, else the zero one; and
// whether the product has any offer.
func (t *priceTable) find(sku, currency string) (found packedPrice, known bool) {
	canonical := CanonicalSKU(sku)
	for place := t.last[hashSKU(canonical)]; place != 0; {
		o := t.at(place)
		place = o.previous
		exact := string(o.sku) == sku
		if !exact && CanonicalSKU(string(o.sku)) != canonical {
			continue
		}
		known = true
		if string(o.currency) == currency {
			if found = o; exact {
				break
			}
		}
	}
	return found, known
}
