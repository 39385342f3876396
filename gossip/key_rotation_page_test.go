package gossip

import (
	"testing"

	"cartd/internal/testutil/handbook"
)

// TestRotationDocMatchesCode checks that the rejoin interval in docs/rotation.md matches the code.
func TestRotationDocMatchesCode(t *testing.T) {
	handbook.Read(t, "../docs/rotation.md").Says(t, "What to expect", "find each other within "+handbook.Duration(rejoinEvery))
}
