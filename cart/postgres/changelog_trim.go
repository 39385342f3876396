package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/postgres/logpos"
	"cartd/internal/base/pg"
)

// A trim starts with few rows, because there is often nothing to delete, and doubles their number up to maxTrimRows.
const (
	minTrimRows = 16
	maxTrimRows = 2048
)

const selectCommits = "SELECT id, checksum FROM fragments WHERE id >= $1 AND id <= $2 AND length(id) = 23 ORDER BY id LIMIT $3"

var (
	// trimRows replaces the header $1 with $2 and deletes the rows in $3, or does neither.
	trimRows = fmt.Sprintf(`WITH header AS (
			UPDATE fragments SET delta = $2 WHERE id = '' AND checksum = %d AND delta = $1 RETURNING id
		), trimmed AS (DELETE FROM fragments WHERE id = ANY($3) AND EXISTS (SELECT FROM header))
		SELECT FROM header`, logNote)

	// dropRows deletes up to $2 rows of the log after the id $1, and returns the last id. It does nothing once the log has
	// a header again, because the rows may then have readers.
	dropRows = `WITH dropped AS (DELETE FROM fragments WHERE NOT ` + hasLogHeader + ` AND id = ANY(ARRAY(
			SELECT id FROM fragments WHERE id > $1 AND id < ` + logEnd + ` AND length(id) = 23 ORDER BY id LIMIT $2)) RETURNING id)
		SELECT id FROM dropped ORDER BY id DESC LIMIT 1`

	deleteLogHeader = fmt.Sprintf("DELETE FROM fragments WHERE id = '' AND checksum = %d", logNote)
)

var errOtherTrim = errors.New("another node is trimming the log")

// TrimLog implements [store.ChangeLog]. It also keeps the newest commits of a few earlier runs of the server, and commits
// that were still running when they would have been trimmed.
func (s *Store) TrimLog(ctx context.Context, age time.Duration) error {
	err := s.trimChanges(ctx, age)
	if err == nil {
		err = s.trimErasures(ctx)
	}
	if err != nil && !errors.Is(err, errOtherTrim) {
		return fmt.Errorf("postgres: trim the change log: %w", err)
	}
	return nil
}

func (s *Store) trimChanges(ctx context.Context, age time.Duration) error {
	v, err := s.openLog(ctx, logpos.Position{}, 0)
	if err != nil {
		return err
	}
	last := make(map[logpos.Commit]bool)
	for _, newest := range v.Newest {
		last[newest], err = s.trimEpoch(ctx, v, newest, age)
		if err != nil {
			return err
		}
	}
	if h, deleted, due := v.Retire(newLogID(), func(c logpos.Commit) bool { return last[c] }, v.now, age); due {
		return s.applyTrim(ctx, v, h, deleted)
	}
	return nil
}

// trimEpoch deletes the expired rows of the epoch that ends with newest, and reports whether only that row is left.
func (s *Store) trimEpoch(ctx context.Context, v *logSnapshot, newest logpos.Commit, age time.Duration) (isLast bool, err error) {
	for limit := minTrimRows; ; limit = min(2*limit, maxTrimRows) {
		from := logKey(newest.Epoch, v.Header.Floor(newest.Epoch).Next)
		rows, err := s.readCommits(ctx, from, logKey(newest.Epoch, newest.Txid), limit)
		if err != nil {
			return false, err
		}
		h, deleted := v.Trim(newest.Epoch, rows, v.now, age)
		if len(deleted) == 0 {
			return len(rows) == 1, nil
		}
		if err := s.applyTrim(ctx, v, h, deleted); err != nil {
			return false, err
		}
	}
}

// readCommits returns up to limit rows of the log with ids from first to last.
func (s *Store) readCommits(ctx context.Context, first, last []byte, limit int) (commits []logpos.Commit, err error) {
	err = s.read(ctx, func(ctx context.Context, c querier) error {
		rows, err := c.Query(ctx, selectCommits, first, last, limit)
		if err != nil {
			return err
		}
		commits = nil
		var key []byte
		var at int64
		_, err = pgx.ForEachRow(rows, []any{&key, &at}, func() error {
			commits = append(commits, parseCommit(key, at))
			return nil
		})
		return err
	})
	return commits, err
}

// applyTrim replaces v's header with h, both in the database and in v, and deletes the given rows.
func (s *Store) applyTrim(ctx context.Context, v *logSnapshot, h logpos.Header, deleted []logpos.Commit) error {
	note := h.Encode()
	switch swapped, err := s.execute(ctx, trimRows, v.note, note, logKeys(deleted)); {
	case err != nil:
		return err
	case swapped == 0:
		return errOtherTrim
	}
	v.Header, v.note = h, note
	return nil
}

// DropLog deletes the change log, so that its readers see a gap. A node that commits without logging must call it. The
// erasures and bookmarks remain true, and are kept.
func (s *Store) DropLog(ctx context.Context) error {
	v, err := s.readLog(ctx, logpos.Position{}, 0)
	if err == nil && v.note != nil {
		_, err = s.execute(ctx, deleteLogHeader)
	}
	if err == nil && len(v.Newest) > 0 {
		err = s.dropLogRows(ctx)
	}
	if err != nil {
		return fmt.Errorf("postgres: drop the change log: %w", err)
	}
	return nil
}

func (s *Store) dropLogRows(ctx context.Context) error {
	for after := logKey(0, 0); after != nil; {
		err := s.runIdempotent(ctx, s.writers, func(ctx context.Context) error {
			rows, err := s.writers.Query(ctx, dropRows, after, maxTrimRows)
			if err != nil {
				return err
			}
			last, err := pgx.CollectOneRow(rows, pgx.RowTo[[]byte])
			if err != nil && !errors.Is(err, pgx.ErrNoRows) {
				return err
			}
			after = last
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// forgetProgress deletes the log's header and all bookmarks. They describe carts that an emptied database has lost, and
// survive if only the carts table was emptied.
func (s *Store) forgetProgress(ctx context.Context) error {
	_, err := s.execute(ctx, deleteLogHeader+" OR id = "+bookmarkID)
	return err
}

// execute runs an idempotent statement that writes, and returns the number of rows that it affected or returned.
func (s *Store) execute(ctx context.Context, statement string, args ...any) (rows int64, err error) {
	err = s.runIdempotent(ctx, s.writers, func(ctx context.Context) error {
		tag, err := s.writers.Exec(ctx, statement, args...)
		for retries := 0; pg.IsConflict(err) && retries < attemptsPerCommit; retries++ { // a strict default isolation aborts a race's loser
			tag, err = s.writers.Exec(ctx, statement, args...)
		}
		rows = tag.RowsAffected()
		return err
	})
	return rows, err
}
