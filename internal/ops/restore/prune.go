package restore

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// datedLayout is the time layout of a dated backup's name. Such names sort by age.
const datedLayout = "cartd-20060102T150405Z.db"

// DatedFile returns the path in dir for a backup that is made at the given time.
func DatedFile(dir string, at time.Time) string {
	return filepath.Join(dir, at.UTC().Format(datedLayout))
}

// Prune deletes the oldest dated backups beside latest until keep remain, and returns the deleted paths. keep must be
// positive. It never deletes latest, whose name is not the newest if the clock was set back.
func Prune(latest string, keep int) (deleted []string, err error) {
	dir := filepath.Dir(latest)
	entries, err := os.ReadDir(dir) // sorted by name
	if err != nil {
		return nil, fmt.Errorf("list the old backups: %w", err)
	}
	var others []string
	for _, entry := range entries {
		_, err := time.Parse(datedLayout, entry.Name())
		isBackup := err == nil && entry.Type().IsRegular()
		if isBackup && entry.Name() != filepath.Base(latest) {
			others = append(others, filepath.Join(dir, entry.Name()))
		}
	}
	excess := max(len(others)+1-keep, 0)
	for _, file := range others[:excess] {
		if err := os.Remove(file); err != nil {
			return deleted, fmt.Errorf("delete an old backup: %w", err)
		}
		deleted = append(deleted, file)
	}
	return deleted, nil
}
