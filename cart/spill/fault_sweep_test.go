package spill

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestFaultSweep fails each operation of a Write that supersedes an earlier file. A stopping node writes under a new name,
// and deletes the earlier file if Write succeeds. An erasure rewrites a file under the same name.
func TestFaultSweep(t *testing.T) {
	all := changesOfSizes(30, 40, 1<<20, 50) // more than one buffer
	earlier := newSample(t, all[:2])
	later := newSample(t, all[1:]) // the first cart has been erased

	for _, name := range []string{earlierName, "next"} {
		var healthy faultyDisk
		newReplacement(t, name, earlier, later).mustSucceed(&healthy)
		want := []string{"create", "write", "write", "sync", "close", "rename", "sync-dir"}
		if !slices.Equal(healthy.trace, want) {
			t.Errorf("the operations are %v, want %v", healthy.trace, want)
		}

		for i, op := range healthy.trace {
			for _, mode := range []string{"once", "always"} {
				t.Run(fmt.Sprintf("%s/%d-%s/%s", name, i+1, op, mode), func(t *testing.T) {
					r := newReplacement(t, name, earlier, later)
					_, err := r.write(&faultyDisk{failAt: i + 1, persistent: mode == "always"})
					if !errors.Is(err, errInjected) {
						t.Fatalf("Write returned %v, want %v", err, errInjected)
					}

					r.mustSucceed(new(faultyDisk))
				})
			}
		}
	}
}

// sample is a list of changes, and the content of a file from which Read returns exactly those.
type sample struct {
	changes []Change
	content []byte
}

func newSample(t *testing.T, changes []Change) sample {
	path := filepath.Join(t.TempDir(), "sample")
	if _, err := Write(path, slices.Values(changes)); err != nil {
		t.Fatal(err)
	}
	if got, err := collect(path); err != nil || !slices.EqualFunc(got, changes, equal) {
		t.Fatalf("read the wrong changes (%d, want %d); %v", len(got), len(changes), err)
	}

	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return sample{changes, content}
}

const earlierName = "earlier"

// replacement is a directory with an earlier file, which a file at path is to supersede.
type replacement struct {
	t              *testing.T
	dir, path      string
	earlier, later sample
	renamed        bool // the later changes have been renamed to path
}

func newReplacement(t *testing.T, name string, earlier, later sample) *replacement {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, earlierName), earlier.content, 0o600); err != nil {
		t.Fatal(err)
	}
	return &replacement{t: t, dir: dir, path: filepath.Join(dir, name), earlier: earlier, later: later}
}

// write writes the later changes, and checks the directory around each operation.
func (r *replacement) write(d *faultyDisk) (int, error) {
	d.before = func() { r.checkCrash(d) }
	n, err := replace(d, r.path, slices.Values(r.later.changes))
	r.checkCrash(d)

	if paths := r.list(); slices.ContainsFunc(paths, IsPart) {
		r.t.Errorf("Write left a partial file: %v", paths)
	}
	return n, err
}

func (r *replacement) mustSucceed(d *faultyDisk) {
	n, err := r.write(d)
	if err != nil || n != len(r.later.changes) {
		r.t.Fatalf("Write = %d, %v; want %d, nil", n, err, len(r.later.changes))
	}
	if d.name != r.path || d.unsyncedName {
		r.t.Error("Write succeeded, but a crash could lose the file's name")
	}
}

// checkCrash checks that a crash now would leave each final name with exactly the changes of one Write.
func (r *replacement) checkCrash(d *faultyDisk) {
	if d.name == r.path {
		r.renamed = true
		if d.unsyncedBytes > 0 {
			r.t.Fatalf("after %v: the file has its final name, but a crash could lose %d bytes", d.trace, d.unsyncedBytes)
		}
	}

	want := map[string][]byte{filepath.Join(r.dir, earlierName): r.earlier.content}
	if r.renamed {
		want[r.path] = r.later.content
	}
	for path, content := range want {
		got, err := os.ReadFile(path)
		if err != nil || !bytes.Equal(got, content) {
			r.t.Fatalf("after %v: %s has the wrong content (%d bytes, want %d); %v", d.trace, path, len(got), len(content), err)
		}
	}

	if final := slices.DeleteFunc(r.list(), IsPart); len(final) != len(want) {
		r.t.Fatalf("after %v: an unfinished file is not marked as partial: %v", d.trace, final)
	}
}

func (r *replacement) list() (names []string) {
	entries, err := os.ReadDir(r.dir)
	if err != nil {
		r.t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}
