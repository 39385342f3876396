package gossip

import (
	"testing"

	"cartd/internal/testutil/handbook"
)

// TestTimesOfRotationPage: the times that docs/rotation.md promises are those of the code.
func TestRotationDocMatchesCode(t *testing.T) {
	handbook.Read(t, "../docs/rotation.md").Says(t, "What to expect", "find each other within "+handbook.Duration(rejoinEvery))
}
