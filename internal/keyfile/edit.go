package keyfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartd/gossip"
	"cartd/internal/base/fileutil"
)

// File is a cluster key file that is being edited. Edits preserve its comments. It is written as UTF-8 without a byte
// order mark, which every release can read.
type File struct {
	Path  string // with symbolic links resolved
	Info  fs.FileInfo
	lines []string // including their line endings
	Keys  gossip.Keyring
}

// Open reads a cluster key file for editing.
func Open(name string) (*File, error) {
	path, err := filepath.EvalSymlinks(name)
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	text, err := FromFile(path).readText(maxKeyFile)
	if err != nil {
		return nil, err
	}
	f := &File{Path: path, Info: info}
	if err := f.set(slices.Collect(strings.Lines(text))); err != nil {
		return nil, err
	}
	return f, nil
}

// set replaces the file's lines, unless they are not a valid keyring.
func (f *File) set(lines []string) error {
	keys, err := gossip.ParseKeyring(strings.Join(lines, ""))
	if err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	f.lines, f.Keys = lines, keys
	return nil
}

// InUse returns the fingerprint of the active key, which is the first.
func (f *File) InUse() gossip.Fingerprint { return f.Keys.Fingerprints()[0] }

// line returns the index of the line with the given key.
func (f *File) line(fingerprint gossip.Fingerprint) (int, error) {
	key := slices.Index(f.Keys.Fingerprints(), fingerprint)
	if key < 0 {
		return 0, fmt.Errorf("%s has no key %v", f.Path, fingerprint)
	}
	for i, line := range f.lines {
		if gossip.IsKeyLine(line) {
			if key == 0 {
				return i, nil
			}
			key--
		}
	}
	panic("keyfile: parsed key has no line")
}

// lineEnd returns the line ending that the file uses.
func (f *File) lineEnd() string {
	if strings.HasSuffix(f.lines[0], "\r\n") {
		return "\r\n"
	}
	return "\n"
}

// Add appends a key.
func (f *File) Add(key gossip.Key) error {
	lines := slices.Clone(f.lines)
	if last := len(lines) - 1; !strings.HasSuffix(lines[last], "\n") {
		lines[last] += f.lineEnd()
	}
	return f.set(append(lines, key.Text()+f.lineEnd()))
}

// Use makes a key the active one by moving it before the others.
func (f *File) Use(fingerprint gossip.Fingerprint) error {
	from, err := f.line(fingerprint)
	if err != nil {
		return err
	}
	lines := slices.Clone(f.lines)
	moved := lines[from]
	if !strings.HasSuffix(moved, "\n") {
		moved += f.lineEnd()
	}
	to := slices.IndexFunc(lines, gossip.IsKeyLine)
	return f.set(slices.Insert(slices.Delete(lines, from, from+1), to, moved))
}

// Remove removes a key. It returns an error if that is the active key.
func (f *File) Remove(fingerprint gossip.Fingerprint) error {
	i, err := f.line(fingerprint)
	switch {
	case err != nil:
		return err
	case fingerprint != f.InUse():
		return f.set(slices.Delete(slices.Clone(f.lines), i, i+1))
	case len(f.Keys.Fingerprints()) == 1:
		return fmt.Errorf("%v is the only key in %s", fingerprint, f.Path)
	}
	return fmt.Errorf("%v is in use; switch to another key in %s first", fingerprint, f.Path)
}

// Write atomically and durably replaces the file, and preserves its owner and permissions.
func (f *File) Write() error {
	return fileutil.Replace(f.Path, []byte(strings.Join(f.lines, "")), func(fresh *os.File) error {
		return errors.Join(fileutil.ChownLike(fresh, f.Info), fresh.Chmod(f.Info.Mode().Perm()))
	})
}
