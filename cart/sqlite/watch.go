package sqlite

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"cartd/internal/base/fileutil"
)

// fileWatch notices that the next process would not find the store's files. The zero value watches nothing.
type fileWatch struct {
	fileutil.DeletionWatch
	dir            string
	hasStableInode bool // at the start, the database's path led to the open file
}

// watchFiles watches the lock too, because a second process could open the store without it.
func watchFiles(dir string) fileWatch {
	database := filepath.Join(dir, databaseName)
	w := fileutil.WatchDeletion(database, journalName(dir, 0), journalName(dir, 1), filepath.Join(dir, lockName))
	return fileWatch{DeletionWatch: w, dir: dir, hasStableInode: !w.LeadsElsewhere(database)}
}

// check returns an error that wraps [fileutil.ErrDeleted] if a file was deleted, or if a copy has taken the directory's place.
func (w fileWatch) check() error {
	if err := w.Check(); err != nil {
		return err
	}

	if w.leadsToCopy() {
		return fmt.Errorf("%s was %w: it now leads to other files, which lack the latest writes; "+
			"put the old directory, or a new copy of it, in place before you start the node again", w.dir, fileutil.ErrDeleted)
	}
	return nil
}

// leadsToCopy needs two signs, because inode numbers and locks are each unreliable on network shares.
func (w fileWatch) leadsToCopy() bool {
	database := filepath.Join(w.dir, databaseName)
	if !w.hasStableInode || !w.LeadsElsewhere(database) {
		return false
	}

	err := checkUnlocked(filepath.Join(w.dir, lockName))
	if errors.Is(err, fs.ErrNotExist) { // either the copy has no lock file, or the whole path has just gone
		return w.LeadsElsewhere(database)
	}
	return err == nil
}

func (w fileWatch) journalLeadsElsewhere() bool {
	return w.LeadsElsewhere(journalName(w.dir, 0)) || w.LeadsElsewhere(journalName(w.dir, 1))
}
