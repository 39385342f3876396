package spill

import (
	"errors"
	"path/filepath"
)

var errInjected = errors.New("injected fault")

// faultyDisk fails chosen operations of one Write, and tracks what has not been synced.
type faultyDisk struct {
	osDisk
	failAt     int    // number of the first operation that fails, counted from 1; 0 for none
	persistent bool   // all later operations fail too
	before     func() // called before each operation

	trace         []string
	name          string // the new file's current path
	unsyncedBytes int
	unsyncedName  bool
}

// start records an operation and returns its fault, if any.
func (d *faultyDisk) start(op string) error {
	d.before()
	d.trace = append(d.trace, op)

	isRepeat := d.persistent && len(d.trace) > d.failAt
	if len(d.trace) == d.failAt || isRepeat {
		return errInjected
	}
	return nil
}

func (d *faultyDisk) createTemp(dir, pattern string) (file, error) {
	if err := d.start("create"); err != nil {
		return nil, err
	}

	f, err := d.osDisk.createTemp(dir, pattern)
	if err != nil {
		return nil, err
	}
	d.name = f.Name()
	return faultyFile{f, d}, nil
}

func (d *faultyDisk) rename(from, to string) error {
	if err := d.start("rename"); err != nil {
		return err
	}

	d.name = to
	d.unsyncedName = true
	return d.osDisk.rename(from, to)
}

func (d *faultyDisk) syncDir(dir string) error {
	err := d.start("sync-dir")
	if err == nil && dir == filepath.Dir(d.name) {
		d.unsyncedName = false
	}
	return err
}

type faultyFile struct {
	file
	disk *faultyDisk
}

func (f faultyFile) Write(b []byte) (int, error) {
	fault := f.disk.start("write")
	if fault != nil {
		b = b[:len(b)/2]
	}

	n, err := f.file.Write(b)
	f.disk.unsyncedBytes += n
	return n, errors.Join(fault, err)
}

func (f faultyFile) Sync() error {
	err := f.disk.start("sync")
	if err == nil {
		f.disk.unsyncedBytes = 0
	}
	return err
}

func (f faultyFile) Close() error { return errors.Join(f.disk.start("close"), f.file.Close()) }
