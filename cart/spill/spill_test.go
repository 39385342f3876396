package spill

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"cartd/cart/rules"
)

func changesOfSizes(sizes ...int) (all []Change) {
	for i, n := range sizes {
		all = append(all, Change{rules.NewID(), bytes.Repeat([]byte{byte(i + 1)}, n)})
	}
	return all
}

func equal(a, b Change) bool { return a.ID == b.ID && bytes.Equal(a.Payload, b.Payload) }

func collect(path string) (all []Change, err error) {
	for c, e := range Read(path) {
		if e != nil {
			err = e
		} else {
			all = append(all, c)
		}
	}
	return all, err
}

func TestWriteAndRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "unsaved")
	for _, want := range [][]Change{changesOfSizes(1, 300, 70_000), changesOfSizes(9), changesOfSizes(5, 5)} {
		n, err := Write(path, slices.Values(want))
		if err != nil || n != len(want) {
			t.Fatalf("Write = %d, %v", n, err)
		}
		if got, err := collect(path); err != nil || !slices.EqualFunc(got, want, equal) {
			t.Errorf("got %v, %v", got, err)
		}
		for _, err := range Read(path) { // stopping early must not yield an error
			if err != nil {
				t.Error(err)
			}
			break
		}
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 || !Is(path) {
		t.Errorf("mode %v, error %v, Is = %v; want 0600, nil, true", info.Mode(), err, Is(path))
	}
}

func TestNothingToWrite(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "unsaved")
	if n, err := Write(path, slices.Values([]Change(nil))); n != 0 || err != nil {
		t.Errorf("Write = %d, %v; want 0, nil", n, err)
	}
	if _, err := Write(filepath.Join(dir, "none", "unsaved"), slices.Values(changesOfSizes(1))); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("directory contains %v, %v; want it empty", left, err)
	}
	if _, err := collect(path); !errors.Is(err, fs.ErrNotExist) || Is(path) {
		t.Error(err)
	}
}

func TestEmptyWriteKeepsEarlierFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "unsaved")
	want := changesOfSizes(3)
	for _, changes := range [][]Change{want, nil} {
		if _, err := Write(path, slices.Values(changes)); err != nil {
			t.Fatal(err)
		}
	}

	if got, err := collect(path); err != nil || !slices.EqualFunc(got, want, equal) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

// TestDamage truncates and corrupts a file at every byte. Read must report an error and yield only intact changes.
func TestDamage(t *testing.T) {
	want := changesOfSizes(3, 40, 1)
	path := filepath.Join(t.TempDir(), "unsaved")
	if _, err := Write(path, slices.Values(want)); err != nil {
		t.Fatal(err)
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	try := func(name string, i int, content []byte) {
		t.Helper()
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := collect(path)
		if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrFormat) {
			t.Errorf("%s at %d: got %v, want ErrDamaged or ErrFormat", name, i, err)
		}
		for _, c := range got {
			if !slices.ContainsFunc(want, func(w Change) bool { return equal(c, w) }) {
				t.Errorf("%s at %d: got %v", name, i, got)
			}
		}
		if payload := len(header) + 4 + 16; name == "changed" && i == payload && len(got) != len(want)-1 {
			t.Errorf("read %d of %d changes, want all but the damaged one", len(got), len(want))
		}
	}
	for i := range whole {
		try("cut", i, whole[:i])
		changed := slices.Clone(whole)
		changed[i] ^= 0x40
		try("changed", i, changed)
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(header + "\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, content []byte) {
		read := func() (n int) {
			err := read(bytes.NewReader(content), int64(len(content)), func(c Change, _ error) bool { n += len(c.Payload); return true })
			if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrFormat) {
				t.Error(err)
			}
			return n
		}
		if n := read(); n > len(content) {
			t.Errorf("read %d payload bytes from a file of %d", n, len(content))
		}
	})
}
