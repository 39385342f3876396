package sqlite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/store"
)

// fileContent is a parsed journal file.
type fileContent struct {
	name          string
	marker        uint64
	before        int64 // number of the batch before the first frame
	last          int64 // number of the last batch
	frames        []frame
	written       []byte // the file up to the end of its last frame; nil if it has no valid header
	synced        int    // length of the prefix that was synced before the last frame was written
	newer         error  // set if the file has a later release's format
	damaged       bool   // an acknowledged batch is missing from frames
	damagedPrefix []byte // the file up to the end of the first frame after the damage
}

// frame is a numbered batch in a journal file.
type frame struct {
	number int64
	batch  []byte
}

// maxReadAttempts bounds the attempts to read the journal consistently. The journal rotates once per snapshot round,
// which takes much longer than a read.
const maxReadAttempts = 100

// readJournal reads the journal files in dir, which another process may be writing. Every batch that was acknowledged
// before the call is either in the result or in the snapshots, provided that these are read afterwards.
func readJournal(dir string) ([2]fileContent, error) { return readFiles(dir, os.ReadFile) }

// readFiles reads a consistent view of both journal files. It retries if a header changed during the read. It also
// retries after finding damage until it sees the same damage twice, because a concurrent write can look like damage.
func readFiles(dir string, read func(name string) ([]byte, error)) (contents [2]fileContent, err error) {
	for range maxReadAttempts {
		before, err := readHeaders(dir)
		if err != nil {
			return contents, err
		}
		var files [2][]byte
		for i := range files {
			files[i], err = read(journalName(dir, i))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return contents, err
			}
		}
		if after, err := readHeaders(dir); err != nil {
			return contents, err
		} else if after != before {
			continue
		}
		stable := true
		for i, b := range files {
			c := parseJournal(b)
			c.name = journalName(dir, i)
			if c.newer != nil {
				return contents, newerJournalError(c.name, c.newer)
			}
			stable = stable && (!c.damaged || bytes.Equal(c.damagedPrefix, contents[i].damagedPrefix))
			contents[i] = c
		}
		if stable {
			return contents, nil
		}
	}
	return contents, fmt.Errorf("the journal in %s changed during every attempt to read it", dir)
}

// readHeaders returns the headers of the journal files in dir. A missing header is all zeros.
func readHeaders(dir string) (headers [2][headerSize]byte, err error) {
	for i := range headers {
		f, err := os.Open(journalName(dir, i))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return headers, err
		}
		_, err = f.ReadAt(headers[i][:], 0)
		if err = errors.Join(err, f.Close()); err != nil && !errors.Is(err, io.EOF) {
			return headers, err
		}
	}
	return headers, nil
}

// parseJournal parses a journal file. A gap between frames is damage, because a crash can only truncate the last frame.
func parseJournal(b []byte) fileContent {
	if len(b) < headerSize || [headerSize]byte(b) == [headerSize]byte{} {
		return fileContent{} // the header was never synced
	}
	if binary.LittleEndian.Uint64(b[24:]) != xxhash.Sum64(b[:24]) {
		return fileContent{damaged: true, damagedPrefix: b[:headerSize]}
	}
	if binary.LittleEndian.Uint64(b) != journalMagic {
		return fileContent{newer: fmt.Errorf("its format is %q", b[:8])}
	}
	marker, before := b[8:16], int64(binary.LittleEndian.Uint64(b[16:]))
	c := fileContent{marker: binary.LittleEndian.Uint64(marker), before: before, last: before, written: b[:headerSize]}
	for at := headerSize; ; {
		next := bytes.Index(b[at:], marker)
		if next < 0 {
			return c
		}
		at += next
		f, ok := parseFrame(b[at:])
		if !ok {
			at++
			continue
		}
		if len(c.frames) > 0 {
			c.synced = at
		}
		at += frameOverhead + len(f.batch)
		if !c.damaged && f.number != c.last+1 {
			c.damaged, c.damagedPrefix = true, b[:at]
		}
		c.last = f.number
		c.frames = append(c.frames, f)
		c.written = b[:at]
	}
}

// parseFrame parses the frame at the start of b. ok is false if the frame is incomplete or fails its checksum.
func parseFrame(b []byte) (f frame, ok bool) {
	if len(b) < frameOverhead {
		return f, false
	}
	number, length := binary.LittleEndian.Uint64(b[16:]), binary.LittleEndian.Uint64(b[24:])
	if length > uint64(len(b)-frameOverhead) {
		return f, false
	}
	b = b[:frameOverhead+length]
	return frame{int64(number), b[frameOverhead:]}, binary.LittleEndian.Uint64(b[8:]) == xxhash.Sum64(b[16:])
}

// uncovered returns the batches after number covered, in order. The error wraps [store.ErrDamaged] if one is missing. A
// missing file is not an error, because an operator moves a damaged file away to continue without it.
func uncovered(contents [2]fileContent, covered int64) (batches []frame, err error) {
	files := contents[:]
	if files[0].before > files[1].before {
		files = []fileContent{files[1], files[0]}
	}
	last := covered
	for i, c := range files {
		if c.written == nil && c.damaged {
			return nil, lostBatchError(c, "the header")
		}
		if i == 0 || files[0].written == nil {
			last = max(last, c.before)
		}
		if c.before > last {
			return nil, lostBatchError(files[0], fmt.Sprintf("batch %d", last+1))
		}
		for _, f := range c.frames {
			switch {
			case f.number > last+1:
				return nil, lostBatchError(c, fmt.Sprintf("batch %d", last+1))
			case f.number == last+1:
				batches, last = append(batches, f), f.number
			}
		}
	}
	return batches, nil
}

func lostBatchError(c fileContent, part string) error {
	return fmt.Errorf("%w: cannot read %s in %s; the file contains acknowledged changes that are not in a snapshot yet; "+
		"restore a backup of the directory, or move the file away to continue without any of its changes", store.ErrDamaged, part, c.name)
}
