package checkout

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"cartd/internal/base/fileutil"
)

// maxQueued is the capacity of a retryQueue.
const maxQueued = 100_000

// newSuffix marks the file that is about to replace a queue's file.
const newSuffix = ".new"

var (
	errQueueFull = errors.New("the queue is full")
	errNoFile    = errors.New("the queue has no file")
)

// retryQueue holds work that the ledger has not done yet, oldest first. It may keep a copy in a file, with one line of JSON
// for each item. After a crash the file can still have finished items, so the work must be idempotent.
type retryQueue[T comparable] struct {
	path string // empty if the queue is only in memory

	mu       sync.Mutex
	items    []T
	outdated bool // the file has finished items
	failed   bool // the file may lack items
}

// load sets the queue's file, and queues the items in it. It skips a line that a crash has cut off, which was never
// acknowledged.
func (q *retryQueue[T]) load(path string) error {
	content, err := os.ReadFile(path) //nolint:gosec // the operator chooses the directory
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err // without a path, so that the file is not replaced
	}
	q.path, q.outdated = path, err == nil
	_ = os.Remove(path + newSuffix) // left by a crash during trim, if it exists; the queue's file has the same items
	for line := range bytes.Lines(content) {
		var item T
		if json.Unmarshal(line, &item) == nil {
			q.items = append(q.items, item)
		}
	}
	return nil
}

// add queues an item, and returns nil once it would survive a crash. After an error other than errQueueFull, the item is
// queued in memory.
func (q *retryQueue[T]) add(item T) error {
	f, err := q.append(item)
	if err != nil {
		return err
	}
	// Without the lock, so that concurrent requests share a sync. If trim has replaced the file, it has synced the item.
	err = cmp.Or(f.Sync(), f.Close(), fileutil.SyncDir(filepath.Dir(q.path)))
	if err != nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.failed = true
	}
	return err
}

// append queues an item, and returns the open file to which it has written the item.
func (q *retryQueue[T]) append(item T) (*os.File, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.items) >= maxQueued {
		return nil, errQueueFull
	}
	q.items = append(q.items, item)
	if q.path == "" {
		return nil, errNoFile
	}
	f, err := writeItems(q.path, os.O_APPEND, []T{item})
	q.failed = q.failed || err != nil
	return f, err
}

// writeItems returns the open file, unless there is an error.
func writeItems[T any](path string, mode int, items []T) (*os.File, error) {
	var content []byte
	for _, item := range items {
		line, err := json.Marshal(item)
		if err != nil {
			return nil, err
		}
		content = append(append(content, '\n'), line...) // the previous line may be cut off
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|mode, 0o600) //nolint:gosec // the operator chooses the directory
	if err != nil {
		return nil, err
	}
	if _, err := f.Write(content); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// waiting returns the queued items. The caller must not modify them.
func (q *retryQueue[T]) waiting() []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.items
}

// unsaved is like waiting, but returns nothing if the file has all items.
func (q *retryQueue[T]) unsaved() []T {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.path != "" && !q.failed {
		return nil
	}
	return q.items
}

// drop removes finished items from the front of the queue, unless a concurrent flush already has.
func (q *retryQueue[T]) drop(finished ...T) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, item := range finished {
		if len(q.items) > 0 && q.items[0] == item {
			q.items, q.outdated = q.items[1:], true
		}
	}
}

// trim removes the finished items from the file, and the file if none remain.
func (q *retryQueue[T]) trim() error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.path == "" || !q.outdated {
		return nil
	}
	if err := q.replaceFileLocked(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	q.outdated, q.failed = false, false
	return nil
}

func (q *retryQueue[T]) replaceFileLocked() error {
	dir := filepath.Dir(q.path)
	if len(q.items) == 0 {
		return cmp.Or(os.Remove(q.path), fileutil.SyncDir(dir))
	}
	f, err := writeItems(q.path+newSuffix, os.O_TRUNC, q.items)
	if err != nil {
		return err
	}
	if err := cmp.Or(f.Sync(), f.Close()); err != nil {
		return err
	}
	return cmp.Or(os.Rename(f.Name(), q.path), fileutil.SyncDir(dir))
}

// loadQueues resumes the work that an earlier process left in dir. A shopper's deletions need no file, because the store
// queues their tombstones.
func (s *Service) loadQueues(dir string) {
	path := func(name string) string { return filepath.Join(dir, fmt.Sprintf("cartd-queued-%s.jsonl", name)) }
	err := errors.Join(
		s.merges.load(path("merges")),
		s.erasures.load(path("erasures")),
		s.savedDeletions.load(path("deletions")),
		s.purgedErasures.load(path("purged-carts")),
	)
	if err != nil {
		s.log.Error("cannot read the queued merges or erasures; fix the file's permissions and restart", "error", err)
	}
}

func (s *Service) logUnsaved(err error) {
	if err != nil && !errors.Is(err, errNoFile) {
		s.log.Warn("cannot save the queued merges or erasures; check the data directory", "error", err)
	}
}
