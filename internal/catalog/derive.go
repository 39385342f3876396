package catalog

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"cartd/cart/rules"
)

// orDerive ends a message about a missing SKU.
const orDerive = ", or set --products-derive-sku"

// deriveSKU returns a SKU that does not depend on the row's position, title or price, or "" if the row has neither an
// id nor a handle. Carts store it, so its form must never change.
func (r *reader) deriveSKU(it *item) string {
	var code string
	prefersHandle := r.layout.system.grouping == byHandle || !r.layout.has(id)
	switch own := r.cell(id); {
	case r.layout.has(handle) && prefersHandle:
		if r.cell(handle) != "" {
			code = strings.Join(append([]string{r.cell(handle)}, it.options...), ":")
		}
	case own == "":
	case it.product != nil: // products and variants may be numbered separately
		code = "id:" + it.product.id + ":" + own
	case strings.ContainsFunc(own, notDigit):
		code = own
	default: // a bare number could be another product's SKU
		code = "id:" + own
	}
	code = rules.CanonicalSKU(strings.Join(strings.Fields(code), " "))
	if len(code) > rules.MaxSKU {
		sum := sha256.Sum256([]byte(code))
		suffix := "~" + hex.EncodeToString(sum[:8])
		code = strings.ToValidUTF8(code[:rules.MaxSKU-len(suffix)], "") + suffix
	}
	return code
}
