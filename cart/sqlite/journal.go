package sqlite

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/store"
	"cartd/internal/base/fileutil"
)

// The journal consists of two files that are written in turn. A file has a header followed by one frame per batch,
// without gaps:
//
//	header: magic, marker, number of the batch before the first, checksum of these
//	frame:  marker, checksum of the rest, number of the batch, length of the batch, the batch
//
// Every field except the batch is 8 bytes, little-endian. The checksums are xxHash64. A reused file is overwritten from
// the start, with a new marker. Markers are random, so that neither a stale frame nor cart text that looks like a frame
// is mistaken for a current frame. A later format must use a different magic, and keep the header's checksum at the
// same offset.
const (
	journalMagic  = 0x314c4e5254524143 // "CARTRNL1"
	headerSize    = 4 * 8
	frameOverhead = 4 * 8
)

// zeros is appended to a journal file to preallocate space. Syncing a file that has grown is slow, because it waits for
// the file system's own journal.
var zeros = make([]byte, 256<<10)

func journalName(dir string, i int) string {
	return filepath.Join(dir, fmt.Sprintf("cartd.journal-%d", i+1))
}

// file is the part of *os.File that the journal uses.
type file interface {
	io.WriterAt
	io.Closer
	Truncate(size int64) error
	Sync() error
}

// journal appends batches to the journal files.
type journal struct {
	dir    string
	files  [2]file
	sizes  [2]int64 // file sizes in bytes
	active int      // index of the file that is being written
	marker uint64   // the active file's marker
	end    int64    // offset of the next frame in the active file
	last   int64    // number of the last batch

	spare bool // snapshots cover the whole inactive file, so it may be reused
}

// openJournal opens or creates the journal files in dir, and prepares to append after their contents. covered is the
// number of the last batch that snapshots cover. The journal uses each file through the result of wrap.
func openJournal(dir string, contents [2]fileContent, covered int64, wrap func(*os.File) file) (*journal, error) {
	j := &journal{dir: dir, last: covered, spare: true}
	for i := range j.files {
		f, err := openFile(journalName(dir, i))
		if err != nil {
			return nil, errors.Join(err, j.close())
		}
		j.files[i] = wrap(f)
		info, err := f.Stat()
		if err != nil {
			return nil, errors.Join(err, j.close())
		}
		j.sizes[i] = info.Size()
	}
	err := fileutil.SyncDir(dir)
	if err == nil {
		err = j.resume(contents)
	}
	if err != nil {
		return nil, errors.Join(err, j.close())
	}
	return j, nil
}

// resume continues in the most recently written file. If snapshots cover all batches, it starts a fresh file instead.
func (j *journal) resume(contents [2]fileContent) error {
	newer := 0
	if contents[1].before > contents[0].before {
		newer = 1
	}
	c := contents[newer]
	if c.last <= j.last {
		return j.begin(0)
	}
	j.spare = contents[1-newer].last <= j.last
	j.active = newer
	j.marker = c.marker
	j.end = int64(len(c.written))
	j.last = c.last
	// Rewrite the last frame. If the previous process exited after a failed sync, the kernel may consider pages clean
	// that never reached the disk.
	if _, err := j.files[newer].WriteAt(c.written[c.synced:], int64(c.synced)); err != nil {
		return err
	}
	return j.files[newer].Sync()
}

// begin writes a new header to a file whose contents are no longer needed, and makes it the active file. The header is
// synced with the first frame.
func (j *journal) begin(file int) error {
	var marker [8]byte
	_, _ = rand.Read(marker[:]) // never fails
	header := binary.LittleEndian.AppendUint64(nil, journalMagic)
	header = append(header, marker[:]...)
	header = binary.LittleEndian.AppendUint64(header, uint64(j.last))
	header = binary.LittleEndian.AppendUint64(header, xxhash.Sum64(header))
	if _, err := j.files[file].WriteAt(header, 0); err != nil {
		j.sizes[file] = 0
		return errors.Join(err, j.files[file].Truncate(0)) // the next Open would treat a partial header as damage
	}
	j.active = file
	j.marker = binary.LittleEndian.Uint64(marker[:])
	j.end = headerSize
	return nil
}

// append fills in the first frameOverhead bytes of frame, and writes and syncs it. The error wraps [store.ErrUnavailable] if
// the caller may retry.
func (j *journal) append(frame []byte) error {
	binary.LittleEndian.PutUint64(frame, j.marker)
	binary.LittleEndian.PutUint64(frame[16:], uint64(j.last+1))
	binary.LittleEndian.PutUint64(frame[24:], uint64(len(frame)-frameOverhead))
	binary.LittleEndian.PutUint64(frame[8:], xxhash.Sum64(frame[16:]))
	f := j.files[j.active]
	if _, err := f.WriteAt(frame, j.end); err != nil {
		return wrapDiskError(err) // the next frame overwrites the partial one
	}
	end := j.end + int64(len(frame))
	if err := j.grow(end); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	j.end = end
	j.last++
	return nil
}

// grow preallocates space after end if the active file has none left. A full disk is not an error.
func (j *journal) grow(end int64) error {
	if end <= j.sizes[j.active] {
		return nil
	}
	f := j.files[j.active]
	_, err := f.WriteAt(zeros, end)
	if err == nil {
		j.sizes[j.active] = end + int64(len(zeros))
		return nil
	}
	if !isDiskUnavailable(err) {
		return err
	}
	if err = f.Truncate(end); isDiskUnavailable(err) { // give back the partial allocation, since other files need space too
		return nil // the frame itself is complete, so its sync decides the outcome
	}
	return err
}

// rotate switches to the inactive file if that may be reused. The previously active file can be reused in turn once
// snapshots cover all batches committed so far.
func (j *journal) rotate() error {
	if !j.spare {
		return nil
	}
	if err := j.switchFile(); !isDiskUnavailable(err) {
		return err
	}
	return nil // the active file may still have preallocated space
}

// switchFile switches to the inactive file, unless the active one has no batches. Snapshots must cover the whole
// inactive file.
func (j *journal) switchFile() error {
	if j.end == headerSize {
		return nil
	}
	if err := j.begin(1 - j.active); err != nil {
		return err
	}
	j.spare = false
	return nil
}

// trim empties the inactive file, and removes stale data from the end of the active one. Snapshots must cover the whole
// inactive file.
func (j *journal) trim() error {
	j.spare = true
	var needed [2]int64
	needed[j.active] = j.end
	for i, f := range j.files {
		if err := f.Truncate(needed[i]); err != nil {
			return err
		}
		j.sizes[i] = needed[i]
	}
	return nil
}

// release marks the inactive file as covered by snapshots, so that it may be reused. The file keeps its space unless it
// is larger than keep bytes, because overwriting is faster than growing.
func (j *journal) release(keep int64) error {
	j.spare = true
	other := 1 - j.active
	if j.sizes[other] <= keep {
		return nil
	}
	if err := j.files[other].Truncate(0); isDiskUnavailable(err) {
		return nil // the file just keeps its size
	} else if err != nil {
		return err
	}
	j.sizes[other] = 0
	return nil
}

// remove deletes the journal files. Snapshots must cover all batches.
func (j *journal) remove() error {
	var errs []error
	for i := range j.files {
		errs = append(errs, os.Remove(journalName(j.dir, i)))
	}
	return errors.Join(errs...)
}

func (j *journal) close() error {
	var errs []error
	for _, f := range j.files {
		if f != nil {
			errs = append(errs, f.Close())
		}
	}
	return errors.Join(errs...)
}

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
