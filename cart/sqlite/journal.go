package sqlite

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/cespare/xxhash/v2"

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
func openJournal(dir string, contents [2]fileContent, covered int64) (*journal, error) {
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
		return wrapDiskError(err) // what there is of it the next one is written over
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
	if !isDiskUnavailable(err) {
		return err
	}
	if err = f.Truncate(end); isDiskUnavailable(err) { // what is left is for others, too
		return nil // the frame is there, whole: its sync tells whether it counts
	}
	return err
}

// turn goes on in the other file, if that is not needed any more. This one will not be either, once there are snapshots of
// all that was committed.
func (j *journal) rotate() error {
	if !j.spare {
		return nil
	}
	if err := j.switchFile(); !isDiskUnavailable(err) {
		return err
	}
	return nil // the present file may have room yet
}

// leave goes on in the other file, of which snapshots cover all, unless this one has no batch.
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
	if err := j.files[other].Truncate(0); isDiskUnavailable(err) {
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
