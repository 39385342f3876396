package sqlite

import (
	"context"
	"log/slog"
	"time"

	store "cartd/cart/sqlite"
	"cartd/internal/base/retry"
)

const (
	scrubEvery   = 15 * time.Minute
	scrubSoon    = time.Minute // delay after startup and after a failure
	scrubAtClose = time.Second // timeout of the final scrub; unfinished work is left to the next process
)

// keepScrubbed scrubs the file periodically until ctx is done, and then one last time.
func (d *database) keepScrubbed(ctx context.Context, log *slog.Logger) {
	for wait := scrubSoon; retry.Sleep(ctx, wait); {
		wait = scrubEvery
		if err := d.scrub(ctx); err != nil && ctx.Err() == nil {
			log.Warn("cannot scrub erased checkouts from the ledger file; retrying in a minute", "error", err)
			wait = scrubSoon
		}
	}
	closing, cancel := context.WithTimeout(context.Background(), scrubAtClose)
	defer cancel()
	if err := d.scrub(closing); err != nil {
		log.Info("ledger scrub did not finish at shutdown; it will run after the next start", "reason", err)
	}
}

// scrub waits for any running list query and then scrubs the file. Otherwise the checkpoint would wait for that query
// and block sales meanwhile.
func (d *database) scrub(ctx context.Context) error {
	leave, err := d.reports.queue.Enter(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return scrub(ctx, d.db.Sidecar)
}

// scrub removes the remnants of erased data from the file, if the schema's triggers have counted any erasures.
func scrub(ctx context.Context, db store.Sidecar) error {
	var erasures int64
	if err := db.QueryRowContext(ctx, "SELECT unscrubbed FROM cartd_ledger").Scan(&erasures); err != nil || erasures == 0 {
		return err
	}
	certain, err := db.Scrub(ctx)
	if err == nil && certain {
		_, err = db.ExecContext(ctx, "UPDATE cartd_ledger SET unscrubbed = 0 WHERE unscrubbed = ?", erasures)
	}
	return err
}
