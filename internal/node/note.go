package node

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"cartd/internal/base/fileutil"
)

// readNote returns the first limit bytes of the file name in dir, or nil if there is no such file. A note is a small JSON
// file in which a node remembers a fact across restarts.
func readNote(dir, name string, limit int64) ([]byte, error) {
	f, err := os.Open(filepath.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	note, err := io.ReadAll(io.LimitReader(f, limit))
	return note, errors.Join(err, f.Close())
}

// writeNote atomically replaces the file name in dir with the JSON encoding of content. A crash leaves either the old
// file or the new one.
func writeNote(dir, name string, content any) error {
	text, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return fileutil.Replace(filepath.Join(dir, name), append(text, '\n'), nil)
}
