package fileutil

import (
	"errors"
	"fmt"
	"os"
	"slices"
)

// ErrDeleted is wrapped by the error of [DeletionWatch.Check], and by others that mean that the files in use are no longer in place.
var ErrDeleted = errors.New("deleted or replaced while in use")

// DeletionWatch notices that files were deleted or replaced while they are in use. Writes to such a file still succeed,
// but no later process finds them. The zero value watches nothing.
//
// It compares link counts, because some file systems change the inode numbers of open files.
type DeletionWatch struct{ files []watchedFile }

type watchedFile struct {
	*os.File
	linked bool // its link count was positive; some file systems always report 0
}

// WatchDeletion starts to watch files, and skips those that it cannot open. The caller must close the result.
func WatchDeletion(names ...string) (w DeletionWatch) {
	for _, name := range names {
		f, err := openToWatch(name)
		if err != nil {
			continue
		}

		links, known := linkCount(f)
		w.files = append(w.files, watchedFile{File: f, linked: known && links > 0})
	}
	return w
}

// Check returns an error if a file has lost its last name.
func (w DeletionWatch) Check() error {
	for _, f := range w.files {
		if !f.linked {
			continue
		}
		if links, known := linkCount(f.File); known && links == 0 {
			return fmt.Errorf("%s was %w, so later writes to it would be lost; put the node's files in place before you start it again",
				f.Name(), ErrDeleted)
		}
	}
	return nil
}

// LeadsElsewhere reports whether the path of a watched file now leads to another file. A missing path does not. Some file systems
// change the inode numbers of open files, so the result alone must not stop a process.
func (w DeletionWatch) LeadsElsewhere(name string) bool {
	i := slices.IndexFunc(w.files, func(f watchedFile) bool { return f.Name() == name })
	if i < 0 {
		return false
	}

	inUse, err := w.files[i].Stat()
	if err != nil {
		return false
	}
	atPath, err := os.Stat(name)
	return err == nil && !os.SameFile(inUse, atPath)
}

// Close ends the watch. Call it only after the last SQLite connection to the files has been closed: on some systems, it releases
// all of this process's locks on them.
func (w DeletionWatch) Close() error {
	var errs []error
	for _, f := range w.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
