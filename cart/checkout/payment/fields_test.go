package payment_test

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"testing"
)

// Go 1.26 escapes U+1FAE9, which Unicode 16 added, and Go 1.27 does not.
func TestStoredFieldsHashes(t *testing.T) {
	for name, c := range map[string]struct{ stored, want string }{
		"0.10.0":       {`"method""card""note""\U0001fae9"`, "action-required 1"},
		"0.11.0":       {`"method""card""note""` + "\U0001fae9" + `"`, "action-required 1"},
		"other fields": {`"method""card""note""\\U0001fae9"`, "action-required 2"},
	} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(w *world, n *node) {
				o := n.startPaying(card)
				sum := sha256.Sum256(slices.Concat(o.id[:], []byte(c.stored)))
				w.execute("UPDATE cartd_ledger_watches SET fields_hash = ?", hex.EncodeToString(sum[:16]))

				q := o.request(card)
				q.Fields["note"] = "\U0001fae9"
				w.equal("pay", describe(n.Pay(w.t.Context(), q)), c.want)
			})
		})
	}
}
