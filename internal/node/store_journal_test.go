package node

import "testing"

func TestJournalShrinksWithTheMemoryBudget(t *testing.T) {
	for memory, want := range map[int64]int64{1 << 20: 1 << 20, 256 << 20: 4 << 20, Defaults().Memory: 16 << 20, 1 << 40: 16 << 20} {
		if got := journalBytes(memory); got != want {
			t.Errorf("budget %d: got %d, want %d", memory, got, want)
		}
	}
}
