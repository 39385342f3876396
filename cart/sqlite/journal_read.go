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

	"cartd/cart"
)

// content is what a file of the journal has.
type fileContent struct {
	name          string
	marker        uint64
	before        int64 // the number of the batch before the first
	last          int64 // that of the last one
	frames        []frame
	written       []byte // the file up to the end of its last frame; nil where there is no header
	synced        int    // bytes of it that were synced before the last frame was written
	newer         error  // why the file is of a later format, or nil
	damaged       bool   // something that was acknowledged is not in frames
	damagedPrefix []byte // the file up to the end of the first frame after that
}

// frame is a batch of the journal.
type frame struct {
	number int64
	batch  []byte
}

// readings bounds how often the journal is read anew. It turns when snapshots begin, which takes many times as long.
const maxReadAttempts = 100

// readJournal reads the files in dir. Another process may be writing to them: what was acknowledged before is there, or
// in snapshots that are read later.
func readJournal(dir string) ([2]fileContent, error) { return readFiles(dir, os.ReadFile) }

// readFiles reads both files as they are at one time: if one was begun anew meanwhile, then once more. So it does where
// something is damaged, unless it was before: what is written at the same time can look so.
func readFiles(dir string, read func(name string) ([]byte, error)) (contents [2]fileContent, err error) {
	for range maxReadAttempts {
		before, err := readHeaders(dir)
		if err != nil {
			return contents, err
		}
		var files [2][]byte
		for i := range files {
			if files[i], err = read(journalName(dir, i)); err != nil && !errors.Is(err, fs.ErrNotExist) {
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

// readHeaders returns the headers of the files in dir, of zeros where there is none.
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

// parseJournal finds the frames of a file. Bytes between them are damage: a crash can cut off the last one alone.
func parseJournal(b []byte) fileContent {
	if len(b) < headerSize || [headerSize]byte(b) == [headerSize]byte{} {
		return fileContent{} // it was never synced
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
		c.last, c.frames, c.written = f.number, append(c.frames, f), b[:at]
	}
}

// parseFrame returns the frame at the beginning of b, if it is whole.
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

// uncovered returns the batches after one up to which snapshots cover all. Errors wrap [cart.ErrDamaged] where one is
// missing. A file that is not there was moved away because of that.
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
		"restore a backup of the directory, or move the file away to continue without any of its changes", cart.ErrDamaged, part, c.name)
}
