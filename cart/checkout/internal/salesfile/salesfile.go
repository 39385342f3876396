// Package salesfile stores the ledger changes that a process retains for a failover, so that they outlive the process.
//
// A file has a header line with the format's version, the SHA-256 hash of the rest, and a [Content] as JSON. Each stop
// writes a new file, and no file is ever changed.
package salesfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/internal/base/fileutil"
)

const (
	prefix  = "cartd-sales-"
	header  = "cartd sales 1\n"
	maxSize = 256 << 20 // bytes; four times what a process retains
)

var (
	errTooLarge = fmt.Errorf("the file is larger than %d MiB", maxSize>>20)
	errFormat   = errors.New("the file is damaged or from a newer release")
	errChecksum = errors.New("the file is damaged: its checksum does not match")
)

// Content is the content of a file. F is the type of a ledger's fingerprint.
type Content[F any] struct {
	Ledger    F              `json:"ledger"` // the ledger in which the changes were made
	SavedAt   time.Time      `json:"saved_at"`
	Checkouts []checkout.Row `json:"checkouts"`
	Erased    []rules.ID     `json:"erased"`
}

// Write creates a file in dir that only its owner can read, and returns its path.
func Write[F any](dir string, c Content[F]) (path string, err error) {
	body, err := json.Marshal(c)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(body)
	data := slices.Concat([]byte(header), sum[:], body)
	if len(data) > maxSize {
		return "", errTooLarge
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	f, err := os.CreateTemp(dir, prefix)
	if err != nil {
		return "", err
	}
	_, err = f.Write(data)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), fileutil.SyncDir(dir)
}

// List returns the paths of the files in dir, which need not exist.
func List(dir string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.Type().IsRegular() && strings.HasPrefix(e.Name(), prefix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, err
}

// Read returns the content of a file.
func Read[F any](path string) (c Content[F], err error) {
	info, err := os.Stat(path)
	if err != nil {
		return c, err
	}
	if info.Size() > maxSize {
		return c, errTooLarge
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return c, err
	}
	return decode[F](data)
}

func decode[F any](data []byte) (c Content[F], err error) {
	rest, ok := bytes.CutPrefix(data, []byte(header))
	if !ok || len(rest) < sha256.Size {
		return c, errFormat
	}
	body := rest[sha256.Size:]
	if sha256.Sum256(body) != [sha256.Size]byte(rest) {
		return c, errChecksum
	}
	err = json.Unmarshal(body, &c)
	return c, err
}
