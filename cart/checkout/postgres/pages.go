package postgres

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"cartd/cart/checkout/sqlledger"
)

// pageSize is the number of changes that a follower reads with one statement.
type pageSize int

const (
	firstPage pageSize = 8 // while the link's speed is unknown
	maxPage   pageSize = 500

	// maxPageGrowth limits the trust in a short burst, which can be faster than the link's sustained rate.
	maxPageGrowth = 8
)

// after returns the size of a page that should take target, given that n changes took elapsed.
func (p pageSize) after(n int, elapsed, target time.Duration) pageSize {
	factor := min(maxPageGrowth, float64(target)/float64(max(elapsed, 1)))
	fitting := min(maxPage, pageSize(math.Ceil(float64(n)*factor)))
	if elapsed > target {
		return fitting
	}
	return max(p, fitting) // a short page mostly measures the round trip
}

// errBehind means that changes remain to be read after the next health check. The ledger stays available.
var errBehind = errors.New("recent changes remain to be read")

// fetch retains the changes in order, and records each page in w.fetched. It returns errBehind if it has not finished within
// limit, or must try a smaller page.
func (w *watched) fetch(ctx context.Context, db sqlledger.Database, changes []change, limit time.Duration) error {
	began := time.Now()
	for len(changes) > 0 {
		if time.Since(began) > limit {
			return errBehind
		}

		n := min(len(changes), int(w.page))
		if err := w.fetchPage(ctx, db, changes[:n]); err != nil {
			return err
		}
		changes = changes[n:]
	}
	return nil
}

func (w *watched) fetchPage(ctx context.Context, db sqlledger.Database, page []change) error {
	subjects := make([]sqlledger.Subject, len(page))
	for i, c := range page {
		subjects[i] = c.Subject
	}

	began := time.Now()
	err := w.retained.Fetch(ctx, db, subjects)
	timedOut := errors.Is(err, context.DeadlineExceeded) || pgconn.Timeout(err) || codeOf(err) == queryCanceled
	if timedOut && len(page) > 1 { // the orders may have become larger, or the link slower
		w.page = 1
		return errBehind
	}
	if err != nil {
		return err
	}

	w.page = w.page.after(len(page), time.Since(began), w.opts.statementTimeout()/2)
	for _, c := range page {
		w.fetched[c] = true
	}
	return nil
}
