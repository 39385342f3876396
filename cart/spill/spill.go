// Package spill keeps in a file what a node holds and its store lacks, from when the node is told to stop until the store
// has it, or enough other nodes do, or the next process has taken it up.
//
// A file is a head, an item for each change, and an end. An item is the length of the change in 4 bytes, the id of its cart,
// the change as nodes send it to each other, and a checksum of both in 8; lengths and checksums are big-endian. The end is
// an item of length 0 without the rest: without it, something is missing.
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

	"cartd/cart"
	"cartd/cart/internal/stored"
)

// head names the format and its version.
const (
	format = "cartd unsaved "
	header = format + "1\n"
)

var (
	// ErrFormat says that a file is none of this package, or was written by a newer version of this program: then
	// the error wraps [cart.ErrNewer] too.
	ErrFormat = errors.New("spill: not a spill file in a supported format")
	// ErrDamaged says that a file is cut off, or that a part of it fails its checksum. The other parts are good.
	ErrDamaged = errors.New("spill: the file is damaged")
)

// Change is one of a cart, as nodes send it to each other.
type Change struct {
	ID      cart.ID
	Payload []byte
}

// Write makes a file, which is on disk when Write returns nil, or leaves what was there. Its owner alone may read it. It
// returns how many changes there are; without any it makes no file.
func Write(path string, changes iter.Seq[Change]) (n int, err error) {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*"+partSuffix) // for its owner alone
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
	if err := os.Rename(f.Name(), path); err != nil {
		return 0, wrap(err)
	}
	return n, wrap(stored.SyncDirectory(filepath.Dir(path)))
}

func wrap(err error) error {
	if err != nil {
		err = fmt.Errorf("spill: %w", err)
	}
	return err
}

func write(f *os.File, changes iter.Seq[Change]) (n int, err error) {
	w := bufio.NewWriterSize(f, 1<<20)
	_, _ = w.WriteString(header) // an error comes back from Flush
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

// part is how the name of a file ends that is being written.
const partSuffix = ".part"

// IsPart reports whether a file is one that Write had not finished, by its name. What is in it is good as far as it goes.
func IsPart(path string) bool { return strings.HasSuffix(path, partSuffix) }

// Part returns a name for such a file.
func Part(path string) string { return path + partSuffix }

// Is reports whether a file begins as those of this package do, whatever their version.
func Is(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false // who reads it says why
	}
	defer f.Close() //nolint:errcheck // read-only file
	start := make([]byte, len(format))
	_, err = io.ReadFull(f, start)
	return err == nil && string(start) == format
}

// Read yields the changes of a file, and an error for what is damaged of it.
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

// read reads a file of a size, which bounds what is allocated.
func read(from io.Reader, size int64, yield func(Change, error) bool) error {
	r := bufio.NewReaderSize(from, 1<<20)
	start := make([]byte, len(header))
	if _, err := io.ReadFull(r, start); err != nil || !strings.HasPrefix(string(start), format) {
		return ErrFormat
	}
	if string(start) != header {
		return fmt.Errorf("%w: %w", ErrFormat, cart.ErrNewer)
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
