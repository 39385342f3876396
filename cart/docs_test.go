package cart

import (
	"testing"

	"cartd/internal/testutil/handbook"
)

// The durations that docs/backup.md promises match the constants in the code.
func TestBackupPageMatchesTheCode(t *testing.T) {
	page := handbook.Read(t, "../docs/backup.md")
	page.Says(t, "A part of the database is lost", "learn within "+handbook.Duration(scanEvery))
	page.Says(t, "When the database goes back in time", "knows each "+handbook.Period(scanEvery), "takes "+handbook.Duration(scanEvery)+" at most")
	page.Says(t, "What a backup does not have", handbook.Duration(minPause)+" to "+handbook.Duration(maxPause))
}
