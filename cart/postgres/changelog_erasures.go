package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	// selectErasures returns the rows after the time $1 that are at most $2 microseconds old, until they have $3 ids.
	selectErasures = `SELECT checksum, delta FROM (
			SELECT checksum, delta, sum(length(delta)) OVER (ORDER BY checksum ROWS UNBOUNDED PRECEDING) - length(delta) AS before
			FROM fragments WHERE id = ` + erasureID + ` AND checksum > greatest($1::BIGINT, ` + transactionTime + ` - $2::BIGINT)
			ORDER BY checksum LIMIT $3::BIGINT
		) AS page WHERE before / 16 < $3::BIGINT ORDER BY checksum`

	// deleteErasures deletes up to $2 rows that are more than $1 microseconds old.
	deleteErasures = `DELETE FROM fragments WHERE id = ` + erasureID + ` AND checksum = ANY(ARRAY(
		SELECT checksum FROM fragments WHERE id = ` + erasureID + ` AND checksum < ` + transactionTime + ` - $1::BIGINT
		ORDER BY checksum LIMIT $2))`
)

var errErasurePosition = errors.New("postgres: read the erasures: invalid position")

// Erasures implements [store.ChangeLog]. It may miss erasures that commit after the first page; the log has those.
func (s *Store) Erasures(ctx context.Context, after store.LogPosition, limit int) (ids []rules.ID, next store.LogPosition, err error) {
	var since, last int64
	if len(after) == 8 {
		since = int64(binary.BigEndian.Uint64(after))
	} else if len(after) > 0 {
		return nil, nil, errErasurePosition
	}
	limit = max(limit, 1)
	err = s.read(ctx, func(ctx context.Context, c querier) error {
		rows, err := c.Query(ctx, selectErasures, since, store.ErasureLogAge.Microseconds(), limit)
		if err != nil {
			return err
		}
		ids = nil
		var packed []byte
		_, err = pgx.ForEachRow(rows, []any{&last, &packed}, func() error {
			for b := packed; len(b) >= len(rules.ID{}); b = b[len(rules.ID{}):] {
				ids = append(ids, rules.ID(b))
			}
			return nil
		})
		return err
	})
	if err != nil {
		return nil, nil, fmt.Errorf("postgres: read the erasures: %w", err)
	}
	if len(ids) >= limit {
		next = binary.BigEndian.AppendUint64(nil, uint64(last))
	}
	return ids, next, nil
}

func (s *Store) trimErasures(ctx context.Context) error {
	for {
		if n, err := s.execute(ctx, deleteErasures, store.ErasureLogAge.Microseconds(), maxTrimRows); err != nil || n < maxTrimRows {
			return err
		}
	}
}
