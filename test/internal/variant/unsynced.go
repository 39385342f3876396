package variant

import (
	"testing"

	"cartd/internal/testutil/overlay"
)

// Unsynced returns a cartd that acknowledges writes to SQLite without syncing them. part is "carts" or "ledger".
func Unsynced(tb testing.TB, part string) *overlay.Overlay {
	tb.Helper()
	o := overlay.New(tb)
	switch part {
	case "carts":
		o.InsertAfter("cart/sqlite/sync_linux.go", "Sync() error {", "return nil")
	case "ledger":
		o.InsertAfter("cart/sqlite/sidecar.go", `"synchronous(full)`, "; PRAGMA synchronous(normal)")
	default:
		tb.Fatalf("cannot leave %q unsynced; choose carts or ledger", part)
	}
	return o
}
