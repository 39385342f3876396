package cart

import (
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
	"cartd/internal/base/slots"
)

func checkIndex(t testing.TB, s *Service) {
	t.Helper()
	s.table.Inspect().CheckIndex(t.Errorf)
}

// checkQueues waits until all goroutines are blocked. It then checks that every unsaved change is queued for saving.
func checkQueues(t testing.TB, s *Service) {
	t.Helper()
	synctest.Wait()
	s.table.Inspect().CheckQueues(t.Errorf)
}

func checkMemory(t testing.TB, s *Service) {
	t.Helper()
	s.table.Inspect().CheckMemory(t.Errorf)
}

func wantNothingUnsaved(t testing.TB, s *Service) {
	t.Helper()
	s.table.Inspect().CheckSaved(t.Errorf)
}

// wantQueuesEmpty checks that neither the flusher nor the committer has a cart queued.
func wantQueuesEmpty(t *testing.T, s *Service) {
	t.Helper()
	if !s.table.Drained() {
		t.Error("the flusher or the committer still has work")
	}
}

// wantNothingLeft checks that memory and the index are empty.
func wantNothingLeft(t *testing.T, s *Service) {
	t.Helper()
	if stats := s.Stats(); stats.Memory != 0 || stats.Resident != 0 {
		t.Errorf("%d carts and %d bytes are still in memory", stats.Resident, stats.Memory)
	}
	if *s.Digests() != [slots.Count]uint64{} {
		t.Error("the index is not empty")
	}
	checkMemory(t, s)
	checkIndex(t, s)
	wantNothingUnsaved(t, s)
}

// wantInStore compares the lines of a stored cart, in the format of linesOf.
func wantInStore(t *testing.T, db *fakeStore, id rules.ID, lines string) {
	t.Helper()
	if got := db.state(id); got == nil || linesOf(got) != lines {
		t.Errorf("the store has %s, want %s", dumpOf(got), lines)
	}
}
