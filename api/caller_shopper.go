package api

import (
	"encoding/binary"
	"hash/maphash"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// shopperScheme is the authentication scheme of a server that acts for a shopper. It is a scheme because older nodes
// reject it, whereas they would ignore a header and grant the key's own rights.
const shopperScheme = "Shopper"

// actsForShopper reports whether the caller sent a storefront key under the Shopper scheme.
func (c *caller) actsForShopper() bool { return c.agent&Storefront != 0 }

// usesShopperScheme reports whether r has an Authorization header with the Shopper scheme. It does not verify the key.
func usesShopperScheme(r *http.Request) bool {
	return slices.ContainsFunc(r.Header["Authorization"], func(value string) bool {
		scheme, _, _ := strings.Cut(value, " ")
		return strings.EqualFold(scheme, shopperScheme)
	})
}

// namesShopper reports whether r has a Cart-Customer or Cart-Token header. It verifies neither.
func namesShopper(r *http.Request) bool {
	return r.Header["Cart-Customer"] != nil || r.Header.Get("Cart-Token") != ""
}

// checkAgent returns a 403 problem if the caller uses the Shopper scheme but may not use it for r.
func (c *caller) checkAgent(r *http.Request) error {
	switch {
	case c.agent == 0:
	case !c.actsForShopper():
		return &problem{
			kind:   forbidden,
			detail: "the Shopper scheme requires an API key with the storefront scope, but this key's scope is " + c.agent.String(),
		}
	case !namesShopper(r) && !createsCart(r):
		return &problem{kind: notAllowed, detail: "without Cart-Token or Cart-Customer, a Shopper request can only create a cart"}
	}
	return nil
}

var shopperSeed = maphash.MakeSeed()

// shopperAddr returns the key by which a Shopper request is limited. It is a hash of the customer or the token, placed
// in 100::/64, which no client can have. [RFC 6666] Shoppers thus share the bounded tables of addresses.
//
// A guest is identified by the token, not by the cart's ID, so that knowing the ID is not enough to exhaust the limit.
func shopperAddr(r *http.Request) netip.Addr {
	shopper := [2]string{r.Header.Get("Cart-Customer")}
	if shopper[0] == "" {
		shopper[1] = r.Header.Get("Cart-Token")
	}
	addr := [16]byte{0: 1}
	binary.BigEndian.PutUint64(addr[8:], maphash.Comparable(shopperSeed, shopper))
	return netip.AddrFrom16(addr)
}
