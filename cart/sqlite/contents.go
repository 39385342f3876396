package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
)

// HasCarts reports whether dir has a store with any cart. It changes nothing, and another process may be using the store.
func HasCarts(ctx context.Context, dir string) (bool, error) {
	if !Exists(dir) {
		return false, nil
	}

	found, err := hasCarts(ctx, dir)
	if err != nil {
		return false, fmt.Errorf("sqlite: read %s: %w", dir, err)
	}
	return found, nil
}

func hasCarts(ctx context.Context, dir string) (found bool, err error) {
	journal, err := readJournal(dir) // before the snapshots, so that no batch is missed if a round runs in between
	if err != nil {
		return false, err
	}

	db, err := connect(dir, readOnly, 1)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()

	var covered int64
	const query = `SELECT EXISTS (SELECT 1 FROM carts) OR EXISTS (SELECT 1 FROM journal WHERE length(batch) > 0),
		(SELECT coalesce(max(seq), 0) FROM journal)`
	if err := db.QueryRowContext(ctx, query).Scan(&found, &covered); err != nil || found {
		return found, err
	}

	batches, err := uncovered(journal, covered)
	return len(batches) > 0, err
}

// InUse reports whether a process seems to have the store in dir open.
func InUse(dir string) bool {
	err := checkUnlocked(filepath.Join(dir, lockName))
	return err != nil && !errors.Is(err, fs.ErrNotExist)
}
