package rules

import (
	"crypto/subtle"
	"encoding/binary"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

// State is a cart at one moment: immutable.
type State = crdt.State

// OperationID names a command across its retries.
type OperationID = crdt.OperationID

// The names of registers. They are on the wire and on disk, once for each line: hence so short.
const (
	registerCurrency = "c" // of the cart
	registerToken    = "t" // of the cart: the SHA-256 of its token
	registerNote     = "n" // of the cart
	registerEmail    = "e" // of the cart
	registerCustomer = "u" // of a customer's cart: her id
	registerSwept    = "x" // of a customer's cart: when it was emptied for its age, in decimal milliseconds of Unix time
	registerMerged   = "g" // of a guest's cart: the id of the one that it went into, which names it in registers of crdt.OriginPrefix

	registerPrice    = "p" // of a line: decimal minor units of the cart's currency
	registerOwnPrice = "b" // of a line, empty: a back end chose the price
	registerTitle    = "t" // of a line
	registerImage    = "i" // of a line

	prefixMetadata   = "m." // of both, followed by the key
	prefixActivity   = "a." // of a customer's cart, empty, followed by 8 hexadecimal digits that only tell them apart
	prefixCheckpoint = "v." // of the cart, followed by the name in 16 hexadecimal digits
)

// Pair is a named string: an option of a line, or an entry of metadata.
type Pair struct {
	Name, Value string
}

// lineKey returns the key of the line of a product with options: the SKU, and for each option, in
// the order of their names, a NUL, the name, a NUL and the value. No part contains a NUL.
func lineKey(sku string, options []Pair) string {
	if len(options) == 0 {
		return sku
	}
	var b strings.Builder
	b.WriteString(sku)
	for _, o := range sorted(options) {
		b.WriteByte(0)
		b.WriteString(o.Name)
		b.WriteByte(0)
		b.WriteString(o.Value)
	}
	return b.String()
}

// sorted returns pairs sorted by name. It leaves those that it is given as they are: they are the
// caller's, who may have handed them to others too.
func sorted(pairs []Pair) []Pair {
	byName := func(a, b Pair) int { return strings.Compare(a.Name, b.Name) }
	if !slices.IsSortedFunc(pairs, byName) {
		pairs = slices.Clone(pairs)
		slices.SortFunc(pairs, byName)
	}
	return pairs
}

// splitKey returns the SKU and the encoded options of a line's key.
func splitKey(key string) (sku, options string) {
	sku, options, _ = strings.Cut(key, "\x00")
	return sku, options
}

// pairsOf iterates over encoded options.
func pairsOf(options string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for options != "" {
			var name, value string
			name, options, _ = strings.Cut(options, "\x00")
			value, options, _ = strings.Cut(options, "\x00")
			if !yield(name, value) {
				return
			}
		}
	}
}

// CurrencyOf returns the currency of a cart.
func CurrencyOf(s *State) string {
	currency, _ := s.Registers.Get(registerCurrency)
	return currency
}

// priceOf returns the unit price of a line, if it has one.
func priceOf(line crdt.Registers) (amount int64, ok bool) {
	text, ok := line.Get(registerPrice)
	if !ok {
		return 0, false
	}
	amount, err := strconv.ParseInt(text, 10, 64)
	return amount, err == nil
}

// TokenHash returns what a cart keeps of its token.
func TokenHash(s *State) (hash string, ok bool) { return s.Registers.Get(registerToken) }

// Opens reports whether t is the token of the cart, in a time that does not depend on how much of
// it is right.
func (t Token) Opens(s *State) bool {
	stored, ok := TokenHash(s)
	hash := t.hash()
	return ok && subtle.ConstantTimeCompare([]byte(stored), hash[:]) == 1
}

// Version is a hash of the events that a state contains. Equal carts have equal versions on every
// node.
func Version(s *State) uint64 {
	var block [32 * 16]byte
	var h xxhash.Digest
	h.Reset()
	for dots := range slices.Chunk(s.VV, 32) {
		b := block[:0]
		for _, d := range dots {
			b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, uint64(d.Replica)), d.Seq)
		}
		h.Write(b)
	}
	if len(s.Lines) == 0 && StandsIn(s) { // the same events, and another sight
		return ^h.Sum64()
	}
	return h.Sum64()
}

// quantityOf returns how many units the line of a key has.
func quantityOf(s *State, key string) int64 {
	if l := s.Line(key); l != nil {
		return s.Quantity(l)
	}
	return 0
}

// countLines returns how many lines are present.
func countLines(s *State) int {
	n := 0
	for _, l := range s.Lines {
		if s.Quantity(l) > 0 {
			n++
		}
	}
	return n
}

// codesOf appends the discount codes of a cart to codes, sorted.
func codesOf(codes []string, s *State) []string {
	for i := range s.Members {
		if s.Counts(s.Members[i].Dot) {
			codes = append(codes, s.Members[i].Value)
		}
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}
