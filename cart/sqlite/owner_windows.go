package sqlite

import "os"

// openFile opens a file of the store for reading and writing, and creates it where it is missing.
func openFile(name string) (*os.File, error) { return os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600) }

// bequeathDirectory does nothing: a new directory has the rights of the one above.
func inheritDirectoryOwner(string) error { return nil }
