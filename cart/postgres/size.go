package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	selectSize   = "SELECT pg_total_relation_size('carts') + pg_total_relation_size('fragments')"
	measureEvery = 10 * time.Second
)

type measurement struct {
	bytes int64
	at    time.Time
}

// Size returns the size in bytes of the tables and their indexes, as last measured by [Store.Inspect], or 0 if it is
// unknown. It does not query the database.
func (s *Store) Size() (bytes int64) {
	if m := s.size.Load(); m != nil {
		return m.bytes
	}
	return 0
}

// measure refreshes the size, at most once per measureEvery. Errors are ignored, because a server that cannot report
// the size is still usable.
func (s *Store) measure(ctx context.Context) {
	if m := s.size.Load(); m != nil && time.Since(m.at) < measureEvery {
		return
	}
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	m := measurement{at: time.Now()}
	if rows, err := s.readers.Query(ctx, selectSize); err == nil {
		m.bytes, _ = pgx.CollectExactlyOneRow(rows, pgx.RowTo[int64])
	}
	s.size.Store(&m)
}
