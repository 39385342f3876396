// Package spill reads and writes spill files. A spill file holds a node's unsaved changes from the moment that the node
// begins to stop. It is needed until the store or enough peers have the changes, or the next process has loaded them.
//
// A file consists of a header, one record per change, and an end marker. A record is the payload's length (4 bytes),
// the cart id, the payload in the replication encoding, and a checksum of the id and payload (8 bytes). Integers are
// big-endian. The end marker is a length of 0 on its own. A file without it is incomplete.
package spill

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strings"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// The header identifies the file format and its version.
const (
	format = "cartd unsaved "
	header = format + "1\n"
)

var (
	// ErrFormat means that a file is not a spill file, or that a later release wrote it. In the latter case the error
	// also wraps [store.ErrNewer].
	ErrFormat = errors.New("spill: not a spill file in a supported format")
	// ErrDamaged means that a file is truncated or that a record fails its checksum. The other records are still valid.
	ErrDamaged = errors.New("spill: the file is damaged")
)

// Change is a change to one cart. Its payload uses the replication encoding.
type Change struct {
	ID      rules.ID
	Payload []byte
}

// Write atomically creates or replaces the file at path, and returns the number of changes written. The file is synced
// when Write returns nil, and only its owner can read it. If there are no changes, Write leaves path untouched.
func Write(path string, changes iter.Seq[Change]) (n int, err error) {
	return replace(osDisk{}, path, changes)
}

// replace implements Write on d.
func replace(d disk, path string, changes iter.Seq[Change]) (n int, err error) {
	f, err := d.createTemp(filepath.Dir(path), filepath.Base(path)+".*"+partSuffix) // mode 0600
	if err != nil {
		return 0, fmt.Errorf("spill: %w", err)
	}
	defer func() {
		if err != nil || n == 0 {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()
	n, err = write(f, changes)
	if err = errors.Join(err, f.Close()); err != nil || n == 0 {
		return 0, wrap(err)
	}
	if err := d.rename(f.Name(), path); err != nil {
		return 0, wrap(err)
	}
	return n, wrap(d.syncDir(filepath.Dir(path)))
}

func wrap(err error) error {
	if err != nil {
		err = fmt.Errorf("spill: %w", err)
	}
	return err
}

func write(f file, changes iter.Seq[Change]) (n int, err error) {
	w := bufio.NewWriterSize(f, 1<<20)
	_, _ = w.WriteString(header) // Flush returns any error
	var number [8]byte
	for c := range changes {
		_, _ = w.Write(binary.BigEndian.AppendUint32(number[:0], uint32(len(c.Payload))))
		_, _ = w.Write(c.ID[:])
		_, _ = w.Write(c.Payload)
		if _, err := w.Write(binary.BigEndian.AppendUint64(number[:0], stored.Checksum(c.ID, c.Payload))); err != nil {
			return n, err
		}
		n++
	}
	_, _ = w.Write([]byte{0, 0, 0, 0})
	if err := w.Flush(); err != nil {
		return n, err
	}
	return n, f.Sync()
}

// partSuffix ends the name of a file that is still being written.
const partSuffix = ".part"

// IsPart reports whether path names a file that [Write] did not finish. The complete records in such a file are valid.
func IsPart(path string) bool { return strings.HasSuffix(path, partSuffix) }

// Part returns a variant of path for which [IsPart] is true.
func Part(path string) string { return path + partSuffix }

// Is reports whether the file at path starts with a spill file header of any version.
func Is(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false // the caller gets the error when it reads the file
	}
	defer f.Close() //nolint:errcheck // read-only file
	start := make([]byte, len(format))
	_, err = io.ReadFull(f, start)
	return err == nil && string(start) == format
}

// Read returns an iterator over the changes in a file. It yields an error for each damaged record and continues. It
// stops after any other error.
func Read(path string) iter.Seq2[Change, error] {
	return func(yield func(Change, error) bool) {
		f, err := os.Open(path)
		if err != nil {
			yield(Change{}, wrap(err))
			return
		}
		defer f.Close() //nolint:errcheck // read-only file
		info, err := f.Stat()
		if err == nil {
			err = read(f, info.Size(), yield)
		}
		if err != nil {
			yield(Change{}, fmt.Errorf("%w: %s", err, path))
		}
	}
}

// read parses a spill file. size is the file's size, which bounds allocations.
func read(from io.Reader, size int64, yield func(Change, error) bool) error {
	r := bufio.NewReaderSize(from, 1<<20)
	start := make([]byte, len(header))
	if _, err := io.ReadFull(r, start); err != nil || !strings.HasPrefix(string(start), format) {
		return ErrFormat
	}
	if string(start) != header {
		return fmt.Errorf("%w: %w", ErrFormat, store.ErrNewer)
	}
	for {
		var number [8]byte
		if _, err := io.ReadFull(r, number[:4]); err != nil {
			return fmt.Errorf("%w: missing end marker: %w", ErrDamaged, err)
		}
		length := binary.BigEndian.Uint32(number[:4])
		switch {
		case length == 0:
			return nil
		case int64(length) > size:
			return fmt.Errorf("%w: a change of %d bytes is larger than the file", ErrDamaged, length)
		}
		c := Change{Payload: make([]byte, length)}
		for _, field := range [][]byte{c.ID[:], c.Payload, number[:]} {
			if _, err := io.ReadFull(r, field); err != nil {
				return fmt.Errorf("%w: truncated: %w", ErrDamaged, err)
			}
		}
		var err error
		if binary.BigEndian.Uint64(number[:]) != stored.Checksum(c.ID, c.Payload) {
			c, err = Change{}, fmt.Errorf("%w: a change of cart %v fails its checksum", ErrDamaged, c.ID)
		}
		if !yield(c, err) {
			return nil
		}
	}
}
