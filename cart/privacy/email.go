package privacy

import (
	"crypto/sha256"
	"strings"

	"cartd/cart/rules"
	"cartd/internal/base/stabletext"
)

// EmailOf returns a cart's email address, or "" if it has none.
func EmailOf(s *rules.State) string {
	email, _ := s.Registers.Get(emailRegister)
	return email
}

// SameSpelling reports whether two addresses differ at most in letter case and surrounding white space.
func SameSpelling(a, b string) bool {
	a, b = rules.Trim(a), rules.Trim(b)
	mayMatch := strings.EqualFold(a, b) // allocates nothing, but also knows the letters of later Unicode versions
	return mayMatch && strings.Map(stabletext.FoldCase, a) == strings.Map(stabletext.FoldCase, b)
}

// EmailHash stands for an address in an index. Hashes can collide, so a search must also compare the addresses.
type EmailHash [8]byte

// HashEmail returns equal hashes for addresses that are the [SameSpelling]. Hashes are stored, so it must never change.
func HashEmail(email string) EmailHash {
	sum := sha256.Sum256([]byte(strings.Map(stabletext.FoldCase, rules.Trim(email))))
	return EmailHash(sum[:])
}
