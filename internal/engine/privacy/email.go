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
func SameSpelling(a, b string) bool { return strings.EqualFold(rules.Trim(a), rules.Trim(b)) }

// EmailHash stands for an address in an index. Hashes can collide, so a search must also compare the addresses.
type EmailHash [8]byte

// HashEmail returns equal hashes for addresses that are the [SameSpelling]. Hashes are stored, so it must never change.
func HashEmail(email string) EmailHash {
	sum := sha256.Sum256([]byte(strings.Map(foldCase, rules.Trim(email))))
	return EmailHash(sum[:])
}

// foldCase returns the lowest code point among the cases of r.
func foldCase(r rune) rune {
	lowest := r
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		lowest = min(lowest, other)
	}
	return lowest
}
