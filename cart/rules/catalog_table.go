package rules

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

const (
	pricePageSize = 64 << 10 // bytes
	maxPricePages = 1<<32/pricePageSize - 1
	// priceOverhead is the maximum encoded size of a price record, excluding its SKU, title and image: 12 varints and
	// a currency code.
	priceOverhead = 12*binary.MaxVarintLen64 + 3
)

// priceTable is a hash table of price records, keyed by canonical SKU. The records are packed into byte pages, so they
// take little more memory than their text and contain no pointers for the garbage collector to scan. A record's
// position is its offset across all pages plus 1.
type priceTable struct {
	pages [][]byte
	last  map[uint32]uint32 // maps a hash to the position of the newest record with that hash
}

// packedPrice is a decoded price record whose texts point into its page. An absent text is nil.
type packedPrice struct {
	previous                    uint32 // position of the previous record with the same hash, or 0
	prices                      schedule
	minimum, step, maximum      int64 // the quantity rule; maximum is -1 if there is none
	sku, currency, title, image []byte
	following                   int // bytes in the page after this record
}

func hashSKU(canonical string) uint32 { return uint32(xxhash.Sum64String(canonical)) }

// add inserts a price that the caller has validated. It reports false if the table is full.
func (t *priceTable) add(sku string, d Details, prices schedule, q QuantityRule) bool {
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
	numbers := [...]int64{
		int64(t.last[hash]),
		prices.regular, prices.sale, prices.from, prices.until,
		q.Min, q.Step, orNone(q.Max),
	}
	for _, n := range numbers {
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
	p := packedPrice{
		uint32(number()),
		schedule{number(), number(), number(), number()},
		number(), number(), number(),
		text(), text(), text(), text(),
		0,
	}
	p.following = len(rest)
	return p
}

// find returns the record in the given currency whose SKU is exactly sku. Failing that, it returns the earliest record
// in that currency with the same canonical SKU, or else the zero record. known reports whether the product has a price
// in any currency.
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
			found = o
			if exact {
				break
			}
		}
	}
	return found, known
}
