package checkout

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"cartd/cart/rules"
)

func TestErasuresAreBounded(t *testing.T) {
	e := retryQueue[rules.ID]{items: make([]rules.ID, maxQueued)}
	if !errors.Is(e.add(rules.ID{1}), errQueueFull) {
		t.Error("a full queue accepted another erasure")
	}
	e.drop(rules.ID{})
	if errors.Is(e.add(rules.ID{1}), errQueueFull) {
		t.Error("dropping an erasure freed no capacity")
	}
}

func TestQueueFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "missing", "queue")
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	restart := func(want ...string) *retryQueue[string] {
		t.Helper()
		q := new(retryQueue[string])
		check(q.load(path))
		if !slices.Equal(q.waiting(), want) {
			t.Fatalf("got %q after a restart, want %q", q.waiting(), want)
		}
		return q
	}
	q := restart()
	check(errors.Join(q.add("a"), q.add("b"), q.add("cut off")))
	info, err := os.Stat(path)
	check(err)
	check(os.Truncate(path, info.Size()-3))

	check(restart("a", "b").add("c"))
	q = restart("a", "b", "c")
	q.drop("a")
	check(q.trim())
	q = restart("b", "c")
	q.drop("b", "c")
	check(q.trim())
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("an empty queue left its file: %v", err)
	}

	check(os.Mkdir(path, 0o700))
	if err := q.add("d"); err == nil || len(q.unsaved()) != 1 {
		t.Errorf("a failed write returned %v, and left %q unsaved", err, q.unsaved())
	}
}
