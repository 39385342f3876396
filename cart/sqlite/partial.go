package sqlite

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

const (
	// lockSuffix names the lock of a partial backup. It is a separate file, because on NFS and BSD a lock on the backup
	// itself would conflict with SQLite's.
	lockSuffix = ".cartd-lock"
	// abandonedAfter is how long a partial backup without a lock must stay unchanged before it is removed.
	abandonedAfter = time.Hour
)

var (
	partialName = regexp.MustCompile(`^\.(.+)\.\d+\.part$`)
	datedName   = regexp.MustCompile(`^cartd-\d{8}T\d{6}Z\.db$`)
)

// partialBackup is a backup that does not have its final name yet.
type partialBackup struct {
	*os.File
	lock    *os.File // nil if the file system has no locks
	renamed bool
}

// createPartial creates an empty partial backup beside file. Only its owner can read it.
func createPartial(file string) (*partialBackup, error) {
	name := filepath.Join(filepath.Dir(file), fmt.Sprintf(".%s.%d.part", filepath.Base(file), rand.Uint32()))
	lock, err := createLocked(name + lockSuffix) // first, so that other backups never see the file unlocked
	if err != nil && !errors.Is(err, fs.ErrExist) {
		_ = os.Remove(name + lockSuffix) // continue without it, because the backup matters more than its cleanup
	}
	p := &partialBackup{lock: lock}
	p.File, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		p.unlock()
		return nil, err
	}
	return p, nil
}

// link is replaced in tests.
var link = os.Link

// publish gives the backup its final name. The error wraps [fs.ErrExist] if a file with that name was created meanwhile.
func (p *partialBackup) publish(file string) error {
	err := link(p.Name(), file)
	if err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}

	// File systems without hard links report that in many ways. A rename overwrites, so reserve the name first.
	reserved, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = reserved.Close()
	if err == nil {
		err = os.Rename(p.Name(), file)
	}
	if err != nil {
		return errors.Join(err, os.Remove(file))
	}

	p.renamed = true
	return nil
}

// remove closes the backup, and removes its temporary name.
func (p *partialBackup) remove() error {
	defer p.unlock()
	if p.renamed {
		return p.Close()
	}
	return errors.Join(p.Close(), os.Remove(p.Name()))
}

func (p *partialBackup) unlock() {
	if p.lock != nil {
		_ = p.lock.Close()
		_ = os.Remove(p.lock.Name()) // another backup may have removed it
	}
}

// removeAbandoned removes the partial backups that interrupted runs have left beside file. It skips those that it may not
// remove, so that they cannot prevent a backup.
func removeAbandoned(file string) {
	entries, _ := os.ReadDir(filepath.Dir(file))
	for _, entry := range entries {
		path := filepath.Join(filepath.Dir(file), entry.Name())
		if !isAbandoned(path, filepath.Base(file)) {
			continue
		}
		for _, suffix := range []string{"-journal", "-wal", "-shm", "", lockSuffix} {
			_ = os.Remove(path + suffix)
		}
	}
}

// isAbandoned reports whether path is a partial backup that no process is writing. Releases before 0.7.0 made no lock, so
// their files are recognized by the final name: a dated one, or that of the next backup.
func isAbandoned(path, next string) bool {
	match := partialName.FindStringSubmatch(filepath.Base(path))
	if match == nil {
		return false
	}
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() {
		return false
	}
	if err := checkUnlocked(path + lockSuffix); !errors.Is(err, fs.ErrNotExist) {
		return err == nil
	}
	isOwn := match[1] == next || datedName.MatchString(match[1])
	return isOwn && time.Since(info.ModTime()) > abandonedAfter
}
