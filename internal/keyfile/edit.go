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

// File is a file of keys that is edited. Its comments stay, and it becomes UTF-8 without a mark, which every
// release reads.
type File struct {
	Path  string // of the file itself, where the name was that of a symbolic link
	Info  fs.FileInfo
	lines []string // with their ends
	Keys  gossip.Keyring
}

// Open reads a file of cluster keys in order to edit it.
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
	text, err := readText(path, maxKeyFile)
	if err != nil {
		return nil, err
	}
	f := &File{Path: path, Info: info}
	if err := f.set(slices.Collect(strings.Lines(text))); err != nil {
		return nil, err
	}
	return f, nil
}

// set makes lines those of the file, if they are good.
func (f *File) set(lines []string) error {
	keys, err := gossip.ParseKeyring(strings.Join(lines, ""))
	if err != nil {
		return fmt.Errorf("%s: %w", f.Path, err)
	}
	f.lines, f.Keys = lines, keys
	return nil
}

// InUse returns the fingerprint of the first key.
func (f *File) InUse() gossip.Fingerprint { return f.Keys.Fingerprints()[0] }

// line returns which of the lines is the key of a fingerprint.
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

// lineEnd returns what the lines of the file end with.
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

// Use moves a key before the others.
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

// Remove removes a key that is not in use.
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

// Write replaces the file, at once and for good, by one of the same owner and permissions.
func (f *File) Write() (err error) {
	dir := filepath.Dir(f.Path)
	fresh, err := os.CreateTemp(dir, ".cartd-keys-*") // which nobody else may read
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(fresh.Name()))
		}
	}()
	_, err = fresh.WriteString(strings.Join(f.lines, ""))
	err = errors.Join(err, fileutil.ChownLike(fresh, f.Info), fresh.Chmod(f.Info.Mode().Perm()), fresh.Sync(), fresh.Close())
	if err != nil {
		return err
	}
	if err := os.Rename(fresh.Name(), f.Path); err != nil {
		return err
	}
	return fileutil.SyncDir(dir)
}
