package sqlite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/retry"
)

// These statements give every row a [stored.Label]. The columns and indexes are not in a numbered migration, because
// release 0.11.0 would then reject the file.

// labelPart is a part of the label. It has its own column for the checksum of the row that it describes, because a release
// updates only the parts that it knows.
type labelPart struct {
	checksum   string // the name of that column
	addColumns string
	addIndexes string
	staleIndex string // the index of the rows in which the part is missing or stale
}

var (
	listLabel = labelPart{
		checksum: "labelled",
		addColumns: `ALTER TABLE carts ADD COLUMN kind SMALLINT;
			ALTER TABLE carts ADD COLUMN updated_at BIGINT;
			ALTER TABLE carts ADD COLUMN labelled BIGINT;`,
		addIndexes: `CREATE INDEX IF NOT EXISTS carts_by_label ON carts (kind, updated_at, id) WHERE kind IS NOT NULL;
			CREATE INDEX IF NOT EXISTS carts_awaiting_label ON carts (kind) WHERE labelled IS NOT checksum;`,
		staleIndex: "carts_awaiting_label",
	}
	emailLabel = labelPart{
		checksum: "email_checksum",
		addColumns: `ALTER TABLE carts ADD COLUMN email_hash BIGINT;
			ALTER TABLE carts ADD COLUMN email_checksum BIGINT;`,
		addIndexes: `CREATE INDEX IF NOT EXISTS carts_by_email ON carts (email_hash, kind, updated_at, id) WHERE email_hash IS NOT NULL;
			CREATE INDEX IF NOT EXISTS carts_awaiting_email ON carts (email_checksum) WHERE email_checksum IS NOT checksum;`,
		staleIndex: "carts_awaiting_email",
	}
)

// selectStale returns a query that yields rows that never had the part in file order, so that each page is written only once.
func (p labelPart) selectStale() string {
	return "SELECT rowid, id, state, checksum FROM carts INDEXED BY " + p.staleIndex + " WHERE " + p.checksum + " IS NOT checksum LIMIT ?"
}

const updateLabel = `UPDATE carts SET kind = ?, updated_at = ?, email_hash = ?, labelled = checksum, email_checksum = checksum
	WHERE rowid = ?`

const (
	labelsPerStep   = 512 // snapshots wait during a step
	labelRetryDelay = 10 * time.Second
)

// addLabels adds the label columns, which is fast for a table of any size. It also creates the indexes if the table is
// empty.
func (b *writer) addLabels(ctx context.Context, part labelPart) error {
	var added, filled bool
	err := b.db.QueryRowContext(ctx, "SELECT count(*) FROM pragma_table_info('carts') WHERE name = ?", part.checksum).Scan(&added)
	if err != nil || added {
		return err
	}
	statements := part.addColumns
	if b.db.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM carts)").Scan(&filled) == nil && !filled {
		statements += part.addIndexes
	}
	tx, err := b.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // no-op after Commit
	if _, err := tx.ExecContext(ctx, statements); err != nil {
		return err
	}
	return tx.Commit()
}

// labelLoop labels the rows that an earlier release wrote. Commits and loads continue meanwhile.
func (s *Store) labelLoop(ctx context.Context) {
	s.completeLabels(ctx, listLabel, s.labeled)
	s.completeLabels(ctx, emailLabel, s.hashed)
}

// completeLabels labels the rows that lack a part, retrying after errors, and then closes done.
func (s *Store) completeLabels(ctx context.Context, part labelPart, done chan<- struct{}) {
	for {
		err := s.labelAll(ctx, part)
		if err == nil {
			close(done)
			return
		}
		if ctx.Err() != nil || errors.Is(err, ErrClosed) || s.Err() != nil {
			return
		}
		if s.labelErr.Swap(&err) == nil {
			s.log.Warn("carts cannot be listed because indexing them failed; retrying every 10 s; if this persists, fix the cause in the error",
				"error", err)
		}
		if !retry.Sleep(ctx, labelRetryDelay) {
			return
		}
	}
}

func (s *Store) labelAll(ctx context.Context, part labelPart) error {
	err := s.whileOpen(ctx, func() error { return s.indexLabelsLocked(ctx, part) })
	for n := labelsPerStep; err == nil && n == labelsPerStep; {
		var worked time.Duration
		err = s.whileOpen(ctx, func() (err error) {
			begin := time.Now()
			n, err = s.labelBatchLocked(ctx, part)
			worked = time.Since(begin)
			return err
		})
		s.pause(worked)
	}
	return err
}

// indexLabelsLocked creates any missing label indexes, which scans the whole table. The caller must hold s.roundMu.
func (s *Store) indexLabelsLocked(ctx context.Context, part labelPart) error {
	var err error
	if part == emailLabel {
		err = s.dropUnorderedEmailIndexLocked(ctx)
	}
	if err == nil {
		_, err = s.writer.conn.ExecContext(ctx, part.addIndexes)
	}
	if ctx.Err() != nil || isCorrupt(err) { // a read error is not fatal to the store
		return err
	}
	return s.backgroundError("indexing carts", err)
}

// dropUnorderedEmailIndexLocked drops carts_by_email if it has only the hash, as in the files of releases up to 0.11.0. Its
// replacement keeps the name, which 0.11.0 uses in its queries.
func (s *Store) dropUnorderedEmailIndexLocked(ctx context.Context) error {
	var columns int
	err := s.writer.conn.QueryRowContext(ctx, "SELECT count(*) FROM pragma_index_info('carts_by_email')").Scan(&columns)
	if err != nil || columns != 1 {
		return err
	}

	_, err = s.writer.conn.ExecContext(ctx, "DROP INDEX carts_by_email")
	return err
}

// labelBatchLocked labels up to labelsPerStep rows, and returns how many it labeled. The caller must hold s.roundMu.
func (s *Store) labelBatchLocked(ctx context.Context, part labelPart) (int, error) {
	labels, err := s.missingLabelsLocked(ctx, part)
	if err != nil || len(labels) == 0 {
		return 0, err
	}
	clear(s.currentRound) // its email hashes may become stale
	return len(labels), s.transactLocked("labeling carts", func() error {
		for row, label := range labels {
			if _, err := s.writer.label.Exec(label.Kind, label.Updated, label.Email, row); err != nil {
				return err
			}
		}
		return nil
	}, func() {})
}

// missingLabelsLocked computes the labels of the next unlabeled rows, by rowid. The caller must hold s.roundMu.
func (s *Store) missingLabelsLocked(ctx context.Context, part labelPart) (map[int64]stored.Label, error) {
	rows, err := s.writer.conn.QueryContext(context.WithoutCancel(ctx), part.selectStale(), labelsPerStep)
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
		var id rules.ID
		copy(id[:], key)
		state, err := stored.Decode(id, "snapshot", encoded, checksum, crdt.DecodeState)
		if err != nil {
			s.reportUnreadable(id, err)
		}
		labels[row] = stored.LabelOf(state)
	}
	return labels, rows.Err()
}

// awaitLabels waits up to stored.LabelWait for all rows to have the labels that q needs. Otherwise it returns an
// error that wraps store.ErrUnlisted.
func (s *Store) awaitLabels(ctx context.Context, q store.Query) error {
	done := s.labeled
	if q.Email != "" {
		done = s.hashed
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(stored.LabelWait):
	}
	if why := s.labelErr.Load(); why != nil {
		return fmt.Errorf("%w: %w", store.ErrUnlisted, *why)
	}
	return stored.ErrIndexing
}
