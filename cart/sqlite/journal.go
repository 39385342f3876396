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

	"cartd/cart"
	"cartd/cart/internal/stored"
)

// The journal is two files that are written by turns. A file has a header and then a frame for each batch, without gaps:
//
//	header: magic, marker, number of the batch before the first, checksum of these
//	frame:  marker, checksum of the rest, number of the batch, length of the batch, the batch
//
// All but the batch take 8 bytes, little-endian; the checksums are xxHash64. When a file is used again, it is written over
// from its beginning, with a new marker. Markers are random, so that neither an old frame is taken for a new one, nor
// text in a cart that looks like a frame. A later format has another magic, and the checksum of its header in the same place.
const (
	journalMagic  = 0x314c4e5254524143 // "CARTRNL1"
	headerSize    = 4 * 8
	frameOverhead = 4 * 8
)

// zeros are what a file grows by, ahead of what is written to it: the sync of a file that grows waits for the file system's
// own journal.
var zeros = make([]byte, 256<<10)

func journalName(dir string, i int) string {
	return filepath.Join(dir, fmt.Sprintf("cartd.journal-%d", i+1))
}

// file is what the journal writes to.
type file interface {
	io.WriterAt
	io.Closer
	Truncate(size int64) error
	Sync() error
}

// journal appends batches to its files.
type journal struct {
	dir    string
	files  [2]file
	sizes  [2]int64 // of these
	active int      // the file that is written to
	marker uint64   // of that
	end    int64    // where its next frame begins
	last   int64    // the number of the last batch

	spare bool // snapshots cover all of the other file
}

// openJournal opens the files in dir, which it creates where they do not exist, to go on after what they contain. Snapshots
// cover the batches up to one.
func openJournal(dir string, contents [2]content, covered int64) (*journal, error) {
	j := &journal{dir: dir, last: covered, spare: true}
	for i := range j.files {
		f, err := openFile(journalName(dir, i))
		if err != nil {
			return nil, errors.Join(err, j.close())
		}
		j.files[i] = journalFile{f}
		info, err := f.Stat()
		if err != nil {
			return nil, errors.Join(err, j.close())
		}
		j.sizes[i] = info.Size()
	}
	err := stored.SyncDirectory(dir)
	if err == nil {
		err = j.resume(contents)
	}
	if err != nil {
		return nil, errors.Join(err, j.close())
	}
	return j, nil
}

// resume goes on in the file that was written to last, if snapshots do not cover all of it.
func (j *journal) resume(contents [2]content) error {
	newer := 0
	if contents[1].before > contents[0].before {
		newer = 1
	}
	c := contents[newer]
	if c.last <= j.last {
		return j.begin(0)
	}
	j.spare = contents[1-newer].last <= j.last
	j.active, j.marker, j.end, j.last = newer, c.marker, int64(len(c.written)), c.last
	// If the process before ended because a sync failed, the system may take for written what is not on disk.
	if _, err := j.files[newer].WriteAt(c.written[c.synced:], int64(c.synced)); err != nil {
		return err
	}
	return j.files[newer].Sync()
}

// begin goes on at the beginning of a file of which nothing is needed any more. Its header is synced with the first frame.
func (j *journal) begin(file int) error {
	var marker [8]byte
	_, _ = rand.Read(marker[:]) // never fails
	header := binary.LittleEndian.AppendUint64(nil, journalMagic)
	header = append(header, marker[:]...)
	header = binary.LittleEndian.AppendUint64(header, uint64(j.last))
	header = binary.LittleEndian.AppendUint64(header, xxhash.Sum64(header))
	if _, err := j.files[file].WriteAt(header, 0); err != nil {
		j.sizes[file] = 0
		return errors.Join(err, j.files[file].Truncate(0)) // the next start would take part of a header for damage
	}
	j.active, j.marker, j.end = file, binary.LittleEndian.Uint64(marker[:]), headerSize
	return nil
}

// append writes and syncs a frame, whose first frameOverhead bytes it fills in. Errors wrap [cart.ErrNoRoom] where it
// may be tried again.
func (j *journal) append(frame []byte) error {
	binary.LittleEndian.PutUint64(frame, j.marker)
	binary.LittleEndian.PutUint64(frame[16:], uint64(j.last+1))
	binary.LittleEndian.PutUint64(frame[24:], uint64(len(frame)-frameOverhead))
	binary.LittleEndian.PutUint64(frame[8:], xxhash.Sum64(frame[16:]))
	f := j.files[j.active]
	if _, err := f.WriteAt(frame, j.end); err != nil {
		return noRoom(err) // what there is of it the next one is written over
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

// grow makes room for more frames after end, if there is none and the disk has it.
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
	if !refuses(err) {
		return err
	}
	if err = f.Truncate(end); refuses(err) { // what is left is for others, too
		return nil // the frame is there, whole: its sync tells whether it counts
	}
	return err
}

// turn goes on in the other file, if that is not needed any more. This one will not be either, once there are snapshots of
// all that was committed.
func (j *journal) turn() error {
	if !j.spare {
		return nil
	}
	if err := j.leave(); !refuses(err) {
		return err
	}
	return nil // the present file may have room yet
}

// leave goes on in the other file, of which snapshots cover all, unless this one has no batch.
func (j *journal) leave() error {
	if j.end == headerSize {
		return nil
	}
	if err := j.begin(1 - j.active); err != nil {
		return err
	}
	j.spare = false
	return nil
}

// trim empties the other file, of which snapshots cover all, and cuts off what this one has from earlier turns.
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

// release tells that snapshots cover all of the file that is not written to. What it takes on disk it keeps up to a
// size: to write there again is faster than to grow.
func (j *journal) release(keep int64) error {
	j.spare = true
	other := 1 - j.active
	if j.sizes[other] <= keep {
		return nil
	}
	if err := j.files[other].Truncate(0); refuses(err) {
		return nil // it goes on taking what it does
	} else if err != nil {
		return err
	}
	j.sizes[other] = 0
	return nil
}

// remove removes the files, when snapshots cover all.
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

// content is what a file of the journal has.
type content struct {
	name    string
	marker  uint64
	before  int64 // the number of the batch before the first
	last    int64 // that of the last one
	frames  []frame
	written []byte // the file up to the end of its last frame; nil where there is no header
	synced  int    // bytes of it that were synced before the last frame was written
	newer   error  // why the file is of a later format, or nil
	damaged bool   // something that was acknowledged is not in frames
	doubt   []byte // the file up to the end of the first frame after that
}

// frame is a batch of the journal.
type frame struct {
	number int64
	batch  []byte
}

// readings bounds how often the journal is read anew. It turns when snapshots begin, which takes many times as long.
const readings = 100

// readJournal reads the files in dir. Another process may be writing to them: what was acknowledged before is there, or
// in snapshots that are read later.
func readJournal(dir string) ([2]content, error) { return readFiles(dir, os.ReadFile) }

// readFiles reads both files as they are at one time: if one was begun anew meanwhile, then once more. So it does where
// something is damaged, unless it was before: what is written at the same time can look so.
func readFiles(dir string, read func(name string) ([]byte, error)) (contents [2]content, err error) {
	for range readings {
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
		certain := true
		for i, b := range files {
			c := parseJournal(b)
			c.name = journalName(dir, i)
			if c.newer != nil {
				return contents, newerJournal(c.name, c.newer)
			}
			certain = certain && (!c.damaged || bytes.Equal(c.doubt, contents[i].doubt))
			contents[i] = c
		}
		if certain {
			return contents, nil
		}
	}
	return contents, fmt.Errorf("the journal in %s changed each time that it was read", dir)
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
func parseJournal(b []byte) content {
	if len(b) < headerSize || [headerSize]byte(b) == [headerSize]byte{} {
		return content{} // it was never synced
	}
	if binary.LittleEndian.Uint64(b[24:]) != xxhash.Sum64(b[:24]) {
		return content{damaged: true, doubt: b[:headerSize]}
	}
	if binary.LittleEndian.Uint64(b) != journalMagic {
		return content{newer: fmt.Errorf("its format is %q", b[:8])}
	}
	marker, before := b[8:16], int64(binary.LittleEndian.Uint64(b[16:]))
	c := content{marker: binary.LittleEndian.Uint64(marker), before: before, last: before, written: b[:headerSize]}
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
			c.damaged, c.doubt = true, b[:at]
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
func uncovered(contents [2]content, covered int64) (batches []frame, err error) {
	files := contents[:]
	if files[0].before > files[1].before {
		files = []content{files[1], files[0]}
	}
	last := covered
	for i, c := range files {
		if c.written == nil && c.damaged {
			return nil, lost(c, "its header")
		}
		if i == 0 || files[0].written == nil {
			last = max(last, c.before)
		}
		if c.before > last {
			return nil, lost(files[0], fmt.Sprintf("batch %d", last+1))
		}
		for _, f := range c.frames {
			switch {
			case f.number > last+1:
				return nil, lost(c, fmt.Sprintf("batch %d", last+1))
			case f.number == last+1:
				batches, last = append(batches, f), f.number
			}
		}
	}
	return batches, nil
}

func lost(c content, what string) error {
	return fmt.Errorf("%w: %s in %s cannot be read; the file has acknowledged changes that are not in a snapshot yet; "+
		"restore a backup of the directory, or, to go on without any of them, move the file away", cart.ErrDamaged, what, c.name)
}
