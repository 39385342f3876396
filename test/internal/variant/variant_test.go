package variant

import "testing"

// TestEditsFitTheSources fails without building anything if the anchor of an edit was renamed or removed.
func TestEditsFitTheSources(t *testing.T) {
	t.Run("future", func(t *testing.T) { Future(t) })
	t.Run("crashing", func(t *testing.T) { Crashing(t) })
	t.Run("soak", func(t *testing.T) { Soak(t, true) })
	t.Run("unsynced carts", func(t *testing.T) { Unsynced(t, "carts") })
	t.Run("unsynced ledger", func(t *testing.T) { Unsynced(t, "ledger") })
	t.Run("broken holds", func(t *testing.T) { BrokenHolds(t) })
}
