package postgres

import (
	"fmt"

	"github.com/jackc/pgx/v5"
)

// logMode says whether commits write the change log.
type logMode = int32

const (
	logNever logMode = iota
	logIfRead
	logAlways
)

// EnableLog implements [store.ChangeLog].
func (s *Store) EnableLog() { s.logMode.Store(logAlways) }

// EnableLogIfRead is like [Store.EnableLog], but logs only while the database has a log that some node has read. It is
// for tools, which do not know whether the database belongs to a region, and do not trim the log.
func (s *Store) EnableLogIfRead() { s.logMode.Store(logIfRead) }

// These queries follow the upsert, named written, in a WITH clause.
const (
	ownLogKey = logStart + ` || int8send(` + currentEpoch + `) || int8send(txid_current())`

	// insertLogRow reads the clock after the aggregate, when the carts' rows are locked. The entries of a cart are
	// therefore in the order of their times.
	insertLogRow = `, logged AS (INSERT INTO fragments (id, checksum, delta) SELECT ` + ownLogKey + `, ` + clockTime + logEntries

	// extendLogRow is like insertLogRow, but reuses the key of a row that the transaction has inserted before.
	extendLogRow = `, logged AS (INSERT INTO fragments (id, checksum, delta) SELECT ` + ownLogKey + `,
		coalesce((SELECT checksum FROM fragments WHERE id = ` + ownLogKey + `), ` + clockTime + `)` + logEntries

	logEntries = `, string_agg(id || int8send(version), '') FROM written HAVING count(*) > 0`

	insertErasures = `, erasures AS (INSERT INTO fragments (id, checksum, delta)
		SELECT ` + erasureID + `, ` + transactionTime + `, string_agg(id, '')
		FROM written WHERE id = ANY($%d) HAVING count(*) > 0`

	orAppend = " ON CONFLICT (id, checksum) DO UPDATE SET delta = fragments.delta || excluded.delta"
)

// hasLogHeader is the SQL condition that the log has been read since it was last dropped.
var hasLogHeader = fmt.Sprintf("EXISTS (SELECT FROM fragments WHERE id = '' AND checksum = %d)", logNote)

// logQueries returns the WITH queries that log the rows which an upsert on c has written, and appends their arguments to
// args. It returns no queries if the log is not enabled.
func (s *Store) logQueries(c conn, writes []write, args []any) (queries string, _ []any) {
	var condition string
	switch s.logMode.Load() {
	case logNever:
		return "", args
	case logIfRead:
		condition = " AND " + hasLogHeader
	}
	if _, several := c.(pgx.Tx); several {
		queries = extendLogRow + condition + orAppend + ")"
	} else { // a single statement cannot conflict, and ON CONFLICT would cost a WAL record
		queries = insertLogRow + condition + ")"
	}
	var erased [][]byte
	for i := range writes {
		if writes[i].state.Erased {
			erased = append(erased, writes[i].p.id[:])
		}
	}
	if len(erased) > 0 {
		args = append(args, erased)
		queries += fmt.Sprintf(insertErasures, len(args)) + condition + orAppend + ")"
	}
	return queries, args
}
