package spill

import (
	"io"
	"os"

	"cartd/internal/base/fileutil"
)

// disk has the operations that make a spill file durable. Tests replace it to inject faults.
type disk interface {
	createTemp(dir, pattern string) (file, error)
	rename(from, to string) error
	syncDir(dir string) error
}

// file is the part of *os.File that Write uses.
type file interface {
	io.WriteCloser
	Name() string
	Sync() error
}

type osDisk struct{}

func (osDisk) createTemp(dir, pattern string) (file, error) { return os.CreateTemp(dir, pattern) }
func (osDisk) rename(from, to string) error                 { return os.Rename(from, to) }
func (osDisk) syncDir(dir string) error                     { return fileutil.SyncDir(dir) }
