package cart

import (
	"fmt"
	"testing"

	"cartd/cart/internal/flush"
	"cartd/cart/store"
	"cartd/internal/testutil/handbook"
)

// The durations that docs/reference/backups.md promises match the constants in the code.
func TestBackupPageMatchesTheCode(t *testing.T) {
	page := handbook.Read(t, "../docs/reference/backups.md")
	page.Says(t, "A part of the database is lost", "that takes "+handbook.Duration(scanEvery))
	page.Says(t, "When the database goes back in time",
		"erasures of the "+handbook.Duration(store.ErasureLogAge), fmt.Sprintf("more than %.0f hours", remoteLogAge.Hours()))
	page.Says(t, "How soon a loss is noticed",
		fmt.Sprintf("%s for up to %.0f,000 carts", handbook.Duration(scanEvery), recheckRate*scanEvery.Seconds()/1000), fmt.Sprint("every further ", recheckRate))
}

func TestReliabilityPageMatchesTheRounds(t *testing.T) {
	page := handbook.Read(t, "../docs/reliability.md")
	page.Says(t, "How soon a write is saved", "within "+handbook.Duration(flush.Window), "every "+handbook.Duration(roundEvery),
		"up to "+handbook.Duration(maxPause))
}
