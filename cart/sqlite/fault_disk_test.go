package sqlite

import (
	"bytes"
	"errors"
	"os"
	"slices"
)

// crashKind says what a crash does to the journal's unsynced writes. A header is never torn, because it lies within one
// sector.
type crashKind string

const (
	killProcess  crashKind = "kill"      // they stay in the page cache, still unsynced
	dropUnsynced crashKind = "drop"      // none reaches the disk
	tearEnds     crashKind = "tear-end"  // headers and the first half of each other write reach the disk
	tearStarts   crashKind = "tear-head" // only the second half of each other write does
)

var crashKinds = []crashKind{killProcess, dropUnsynced, tearEnds, tearStarts}

// fileEdit is a write, or a truncation if data is nil.
type fileEdit struct {
	offset int
	data   []byte
	lost   bool // a failed sync has marked the pages clean, so no later sync writes them
}

func (e fileEdit) applyTo(content []byte) []byte {
	missing := max(0, e.offset+len(e.data)-len(content))
	content = append(content, make([]byte, missing)...)
	if e.data == nil {
		return content[:e.offset]
	}

	copy(content[e.offset:], e.data)
	return content
}

// diskFile is a journal file whose operations can fail, and which tracks the bytes that a crash would leave. The real file
// stands for the page cache.
type diskFile struct {
	*os.File
	faults   *injector
	cached   []byte
	synced   []byte
	unsynced []fileEdit
}

func (f *diskFile) WriteAt(b []byte, offset int64) (int, error) {
	op := opWriteFrame
	switch {
	case offset == 0:
		op = opWriteHeader
	case bytes.Equal(b, zeros):
		op = opPreallocate
	}

	fault := f.faults.fileError(op)
	if fault != nil {
		// The journal removes a partial header by truncation, so it cannot survive the failure of both.
		if op == opWriteHeader && f.faults.persistent {
			return 0, fault
		}
		b = b[:len(b)/2]
	}

	f.record(fileEdit{offset: int(offset), data: append([]byte{}, b...)})
	n, err := f.File.WriteAt(b, offset)
	return n, errors.Join(fault, err)
}

func (f *diskFile) Truncate(size int64) error {
	if err := f.faults.fileError(opTruncate); err != nil {
		return err
	}

	f.record(fileEdit{offset: int(size)})
	return f.File.Truncate(size)
}

func (f *diskFile) Sync() error {
	if err := f.faults.fileError(opSync); err != nil {
		for i, e := range f.unsynced {
			f.unsynced[i].lost = e.data != nil
		}
		return err
	}

	for _, e := range f.unsynced {
		if !e.lost {
			f.synced = e.applyTo(f.synced)
		}
	}
	f.unsynced = nil
	return nil
}

func (f *diskFile) record(e fileEdit) {
	f.cached = e.applyTo(f.cached)
	f.unsynced = append(f.unsynced, e)
}

// contentAfter returns the bytes that the next process would read after a crash.
func (f *diskFile) contentAfter(kind crashKind) []byte {
	switch kind {
	case killProcess:
		return f.cached
	case dropUnsynced:
		return f.synced
	}

	content := slices.Clone(f.synced)
	for _, e := range f.unsynced {
		half := len(e.data) / 2
		if e.offset == 0 {
			half = min(len(e.data), headerSize)
		}

		if kind == tearEnds {
			e.data = e.data[:half]
		} else {
			e.offset += half
			e.data = e.data[half:]
		}
		content = e.applyTo(content)
	}
	return content
}

// crash applies a crash to the closed file.
func (f *diskFile) crash(kind crashKind) error {
	if _, err := os.Stat(f.Name()); errors.Is(err, os.ErrNotExist) { // Close has removed the journal
		f.reset(nil)
		return nil
	}
	if kind == killProcess {
		return nil
	}

	f.reset(f.contentAfter(kind))
	if err := os.Remove(f.Name()); err != nil { // ext4 would flush a file that is replaced in place
		return err
	}
	return os.WriteFile(f.Name(), f.synced, 0o600)
}

func (f *diskFile) reset(content []byte) {
	f.cached = slices.Clone(content)
	f.synced = content
	f.unsynced = nil
}
