package sqlite

import (
	"os"
	"path/filepath"
)

// Exists reports whether a data directory has a store.
func Exists(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, databaseName))
	return err == nil
}
