package fileutil

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
)

// Replace atomically and durably replaces the file at path with one that only its owner can read. It creates the
// directory if necessary. A crash leaves either the old file or the new one.
//
// If prepare is not nil, it may change the owner and permissions of the new file before that gets its name.
func Replace(path string, content []byte, prepare func(*os.File) error) error {
	return ReplaceFrom(path, bytes.NewReader(content), prepare)
}

// ReplaceFrom is like [Replace], for content that need not fit into memory.
func ReplaceFrom(path string, content io.Reader, prepare func(*os.File) error) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	if err == nil && prepare != nil {
		err = prepare(f)
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return SyncDir(dir)
}
