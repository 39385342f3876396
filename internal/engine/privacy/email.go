package privacy

import (
	"crypto/sha256"
	"strings"
	"unicode"

	"cartd/cart/rules"
)

// EmailOf returns a cart's email address, or "" if it has none.
func EmailOf(s *rules.State) string {
	email, _ := s.Registers.Get(emailRegister)
	return email
}

// SameSpelling reports whether two addresses differ at most in letter case and surrounding white space.
func SameSpelling(a, b string) bool {
	a, b = rules.Trim(a), rules.Trim(b)
	mayMatch := strings.EqualFold(a, b) // allocates nothing, but also knows laterCases
	return mayMatch && strings.Map(foldCase, a) == strings.Map(foldCase, b)
}

// EmailHash stands for an address in an index. Hashes can collide, so a search must also compare the addresses.
type EmailHash [8]byte

// HashEmail returns equal hashes for addresses that are the [SameSpelling]. Hashes are stored, so it must never change.
func HashEmail(email string) EmailHash {
	sum := sha256.Sum256([]byte(strings.Map(foldCase, rules.Trim(email))))
	return EmailHash(sum[:])
}

// laterCases has the code points that were paired with a lower one after Unicode 15.0, on which the stored hashes are based.
var laterCases = &unicode.RangeTable{
	R16: []unicode.Range16{
		{Lo: 0x1c8a, Hi: 0x1c8a, Stride: 1},
		{Lo: 0x1fd3, Hi: 0x1fe3, Stride: 16},
		{Lo: 0xa7cb, Hi: 0xa7cf, Stride: 2},
		{Lo: 0xa7d3, Hi: 0xa7d5, Stride: 2},
		{Lo: 0xa7db, Hi: 0xa7dc, Stride: 1},
		{Lo: 0xfb06, Hi: 0xfb06, Stride: 1},
	},
	R32: []unicode.Range32{
		{Lo: 0x10d70, Hi: 0x10d85, Stride: 1},
		{Lo: 0x16ebb, Hi: 0x16ed3, Stride: 1},
	},
}

// foldCase returns the lowest code point among the cases that r has in Unicode 15.0.
func foldCase(r rune) rune {
	if unicode.Is(laterCases, r) {
		return r
	}

	lowest := r
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		lowest = min(lowest, other)
	}
	return lowest
}
