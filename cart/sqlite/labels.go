package sqlite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/cart"
	"cartd/cart/internal/stored"
	"cartd/crdt"
)

// This file gives every row its [stored.Label]. Columns and indexes are in no numbered migration, since the first release
// would refuse the file then.

const (
	addLabels = `ALTER TABLE carts ADD COLUMN kind SMALLINT;
		ALTER TABLE carts ADD COLUMN updated_at BIGINT;
		ALTER TABLE carts ADD COLUMN labelled BIGINT;`
	indexLabels = `CREATE INDEX IF NOT EXISTS carts_by_label ON carts (kind, updated_at, id) WHERE kind IS NOT NULL;
		CREATE INDEX IF NOT EXISTS carts_awaiting_label ON carts (kind) WHERE labelled IS NOT checksum;`

	// selectUnlabelled finds rows that never had a label in the order of the file, so that each page is written once.
	selectUnlabelled = "SELECT rowid, id, state, checksum FROM carts INDEXED BY carts_awaiting_label WHERE labelled IS NOT checksum LIMIT ?"
	updateLabel      = "UPDATE carts SET kind = ?, updated_at = ?, labelled = checksum WHERE rowid = ?"
)

const (
	labelsPerStep = 512 // snapshots wait meanwhile
	labelAgain    = 10 * time.Second
)

// addLabels adds the columns, which takes no longer in a large table, and the indexes where the table is empty.
func (b *behind) addLabels(ctx context.Context) error {
	var added, filled bool
	err := b.db.QueryRowContext(ctx, "SELECT count(*) FROM pragma_table_info('carts') WHERE name = 'labelled'").Scan(&added)
	if err != nil || added {
		return err
	}
	statements := addLabels
	if b.db.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM carts)").Scan(&filled) == nil && !filled {
		statements += indexLabels
	}
	tx, err := b.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // after Commit it does nothing
	if _, err := tx.ExecContext(ctx, statements); err != nil {
		return err
	}
	return tx.Commit()
}

// labelling labels what an earlier release wrote. Commits and loads go on meanwhile.
func (s *Store) labelling(ctx context.Context) {
	for {
		err := s.labelAll(ctx)
		if err == nil {
			close(s.labelled)
			return
		}
		if ctx.Err() != nil || errors.Is(err, ErrClosed) || s.Err() != nil {
			return
		}
		if s.unlabelled.Swap(&err) == nil {
			s.log.Warn("carts cannot be listed", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(labelAgain):
		}
	}
}

func (s *Store) labelAll(ctx context.Context) error {
	err := s.whileOpen(func() error { return s.indexLabels(ctx) })
	for n := labelsPerStep; err == nil && n == labelsPerStep; {
		var worked time.Duration
		err = s.whileOpen(func() (err error) {
			begin := time.Now()
			n, err = s.labelSome(ctx)
			worked = time.Since(begin)
			return err
		})
		s.rest(worked)
	}
	return err
}

// indexLabels makes the indexes that are missing, for which it reads all of the table. roundMu is held.
func (s *Store) indexLabels(ctx context.Context) error {
	_, err := s.behind.conn.ExecContext(ctx, indexLabels)
	if ctx.Err() != nil || corrupt(err) { // failing to read does not end the store
		return err
	}
	return s.failedBehind("indexing carts", err)
}

// labelSome labels the next rows and returns how many. roundMu is held.
func (s *Store) labelSome(ctx context.Context) (int, error) {
	labels, err := s.missingLabels(ctx)
	if err != nil || len(labels) == 0 {
		return 0, err
	}
	return len(labels), s.transact("labelling carts", func() error {
		for row, label := range labels {
			if _, err := s.behind.label.Exec(label.Kind, label.Updated, row); err != nil {
				return err
			}
		}
		return nil
	}, func() {})
}

// missingLabels returns the labels that the next rows are to have, by rowid.
func (s *Store) missingLabels(ctx context.Context) (map[int64]stored.Label, error) {
	rows, err := s.behind.conn.QueryContext(context.WithoutCancel(ctx), selectUnlabelled, labelsPerStep)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	labels := make(map[int64]stored.Label)
	for rows.Next() {
		var row, checksum int64
		var key, encoded []byte
		if err := rows.Scan(&row, &key, &encoded, &checksum); err != nil {
			return nil, err
		}
		var id cart.ID
		copy(id[:], key)
		state, err := stored.Decode(id, "snapshot", encoded, checksum, crdt.DecodeState)
		if err != nil {
			s.report(id, err)
		}
		labels[row] = stored.LabelOf(state)
	}
	return labels, rows.Err()
}

// awaitLabels returns nil when all rows are labelled, and after a while why they are not.
func (s *Store) awaitLabels(ctx context.Context) error {
	select {
	case <-s.labelled:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(stored.LabelWait):
	}
	if why := s.unlabelled.Load(); why != nil {
		return fmt.Errorf("%w: %w", cart.ErrUnlisted, *why)
	}
	return stored.ErrIndexing
}
