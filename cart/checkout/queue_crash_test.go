package checkout

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestEmptyQueueLeavesNoHalfWrittenCopy(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "queue")
	item := []byte(`"a customer id"`)
	q := new(retryQueue[string])
	if err := errors.Join(os.WriteFile(path, item, 0o600), os.WriteFile(path+".new", item, 0o600), q.load(path)); err != nil {
		t.Fatal(err)
	}
	q.drop(q.waiting()...)
	if err := q.trim(); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("the directory has %v (error: %v)", left, err)
	}
}
