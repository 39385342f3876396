package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout/sqlledger"
	"cartd/migrations/additions"
)

// summaryLifetime is how long a summary is used. If the next health check is late, polls query the ledger themselves,
// and so report a server that hangs.
const summaryLifetime = 2 * checkEvery

// survey is the result of the one statement that an idle process runs for a health check.
type survey struct {
	server  server
	summary *sqlledger.Summary
	writes  int64     // watched.writes before the statement
	at      time.Time // when the result arrived

	// These are by the server's clock. The last two are the latest times that selectDecided could list, or zero.
	now, lastDecision, lastErasure time.Time

	rolledBack bool // one of the previous survey's newestRows is gone
}

// newestRows identifies the latest sale and the latest change of a payment, which a rollback loses first. Erasures delete
// neither. The fields are column values, and nil if there is no such row.
type newestRows struct{ soldAt, payment, changedAt any }

func (s *survey) lastChange() time.Time {
	if s.lastErasure.After(s.lastDecision) {
		return s.lastErasure
	}
	return s.lastDecision
}

const surveyColumns = `SELECT now(),
	greatest((SELECT max(decided_at) FROM cartd_ledger_checkouts), payment_changed_at),
	(SELECT max(erased_at) FROM cartd_ledger_carts),
	(SELECT max(decided_at) FROM cartd_ledger_checkouts WHERE state = 'completed'), payment, payment_changed_at,
	($5::TIMESTAMPTZ IS NOT NULL AND (SELECT min(decided_at) FROM cartd_ledger_checkouts WHERE decided_at >= $5) IS DISTINCT FROM $5) OR
	($6::BYTEA IS NOT NULL AND (SELECT changed_at >= $7::TIMESTAMPTZ FROM cartd_ledger_payments WHERE checkout = $6) IS NOT TRUE),
	` + sqlledger.SummaryColumns

const fromSurveyed = `
	FROM cartd_ledger LEFT JOIN (SELECT checkout AS payment, changed_at AS payment_changed_at FROM cartd_ledger_payments
		WHERE changed_at IS NOT NULL ORDER BY changed_at DESC LIMIT 1) AS newest ON TRUE
	WHERE id = $1 AND `

// recognize is like identify. If the server is the one that the last health check found, it also surveys the ledger in
// the same statement.
func (w *watched) recognize(ctx context.Context) (s server, unsettled bool, err error) {
	s = w.state.Load().server
	canSurvey := s.db != nil && s.missing.HasPayments() && !w.opts.ReadOnly
	if canSurvey {
		found, err := w.survey(ctx, s)
		w.surveyed.Store(found)
		// A statement that the server rejects, perhaps for one locked table, does not make the ledger unusable.
		unreachable := err != nil && codeOf(err) == ""
		if found != nil || unreachable {
			return s, false, err
		}
	}
	w.surveyed.Store(nil)
	return w.identify(ctx)
}

// survey returns nil if the ledger is no longer on s, or has gained or lost tables.
func (w *watched) survey(ctx context.Context, s server) (*survey, error) {
	nextCheck := "(SELECT min(due_at) FROM cartd_ledger_watches)"
	if s.missing.Includes(additions.Watches) {
		nextCheck = "NULL"
	}
	sql := surveyColumns + ", " + nextCheck + fromSurveyed + w.needsSerializable() + " = $2 AND " + s.expression + " = $3 AND " + w.access().missing + " = $4"
	if w.hasTimelines {
		sql += " AND NOT (" + unnoted + ")"
	}
	writes := w.writes.Load()
	args := []any{s.id, s.serializable, s.incarnation, int64(s.missing), w.newest.soldAt, w.newest.payment, w.newest.changedAt}
	var rows [][]any
	err := w.db.Read(ctx, func(b *pgx.Batch) {
		b.Queue(sql, args...).Query(func(result pgx.Rows) (err error) {
			rows, err = pgx.CollectRows(result, pgx.CollectableRow.Values)
			return err
		})
	})
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	r := rows[0]
	found := &survey{server: s, summary: sqlledger.NewSummary(s.id, r[7:]), writes: writes, at: time.Now()}
	found.now, _ = r[0].(time.Time)
	found.lastDecision, _ = r[1].(time.Time)
	found.lastErasure, _ = r[2].(time.Time)
	w.newest = newestRows{soldAt: r[3], payment: r[4], changedAt: r[5]}
	found.rolledBack, _ = r[6].(bool)
	return found, nil
}

// Summary implements [sqlledger.Summarizer].
func (w *watched) Summary() *sqlledger.Summary {
	found := w.recentSurvey()
	if found == nil || found.writes != w.writes.Load() {
		return nil
	}
	return found.summary
}

// RelievedSummary implements [sqlledger.Summarizer].
func (w *watched) RelievedSummary() *sqlledger.Summary {
	found := w.recentSurvey()
	if found == nil || !w.relieved.Load() {
		return nil
	}
	return found.summary
}

// recentSurvey returns the latest survey, or nil if it is too old or from another server.
func (w *watched) recentSurvey() *survey {
	found := w.surveyed.Load()
	if found == nil || found.server != w.state.Load().server || time.Since(found.at) > summaryLifetime {
		return nil
	}
	return found
}
