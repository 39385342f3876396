package sqlite

import "os"

// openFile opens a store file for reading and writing, and creates it if it is missing.
func openFile(name string) (*os.File, error) { return os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600) }

// inheritDirectoryOwner does nothing, because a new directory inherits its parent's permissions on Windows.
func inheritDirectoryOwner(string) error { return nil }
