package shop

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"net/http"
	"slices"
	"strings"
)

const (
	// sealedPrefix starts the value of a guest cart's cookie that is encrypted for one customer. Such a value does not decode as a
	// [guest].
	sealedPrefix = "sealed."
	// maxSealed limits the number of sealed cookies, so that a shared computer stays within the header limits of proxies. The oldest
	// are dropped.
	maxSealed = 6
)

// sealer returns the cipher for the customer's sealed cookies.
func (s *Shopper) sealer() cipher.AEAD {
	block, _ := aes.NewCipher(s.store.backEnd.DeriveSecret("guest cart of " + s.customer)) // the key has a valid size
	aead, _ := cipher.NewGCMWithRandomNonce(block)                                         // the block is AES
	return aead
}

// sealGuests encrypts the cookies of the unmerged carts of every currency, so that only this customer's next login can use them.
func (s *Shopper) sealGuests() {
	for _, g := range s.cookies.guests() {
		if !g.Bought {
			sealed := s.sealer().Seal(nil, nil, []byte(encode(g)), nil)
			s.cookies.set(g.name, sealedPrefix+base64.RawURLEncoding.EncodeToString(sealed), cartLifetime)
		}
	}
}

// unsealGuests restores the cookies of this currency that were sealed for this customer.
func (s *Shopper) unsealGuests() {
	for _, cookie := range s.cookies.sealed() {
		sealed, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(cookie.Value, sealedPrefix))
		if err != nil || !strings.HasPrefix(cookie.Name, s.cookies.name("")) {
			continue
		}
		if value, err := s.sealer().Open(nil, nil, sealed, nil); err == nil {
			s.cookies.set(cookie.Name, string(value), cartLifetime)
		}
	}
}

// forgetUnsealed deletes all cookies except the sealed cookies and their contexts. A lagging node needs the context to wait for the
// cart.
func (s *Shopper) forgetUnsealed() {
	kept := s.cookies.sealed()
	kept = kept[max(0, len(kept)-maxSealed):]
	s.cookies.deleteIf(func(name string) bool {
		return !slices.ContainsFunc(kept, func(cookie *http.Cookie) bool { return strings.HasPrefix(name, cookie.Name) })
	})
}

// sealed returns the sealed cookies of all customers and currencies, oldest first.
func (c cookies) sealed() []*http.Cookie {
	return slices.DeleteFunc(c.all(), func(cookie *http.Cookie) bool { return !strings.HasPrefix(cookie.Value, sealedPrefix) })
}
