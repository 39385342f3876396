//go:build !linux && !windows

package fileutil

import "os"

func openToWatch(name string) (*os.File, error) { return os.Open(name) }
