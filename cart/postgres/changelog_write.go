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
	insertLogRow = `, logged AS (INSERT INTO fragments (id, checksum, delta)
		SELECT ` + logStart + ` || int8send(` + currentEpoch + `) || int8send(txid_current()), ` + transactionTime + `,
			string_agg(id || int8send(version), '')
		FROM written HAVING count(*) > 0`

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
	var condition, onConflict string
	switch s.logMode.Load() {
	case logNever:
		return "", args
	case logIfRead:
		condition = " AND " + hasLogHeader
	}
	if _, several := c.(pgx.Tx); several { // a single statement cannot conflict, and the clause costs a WAL record
		onConflict = orAppend
	}
	queries = insertLogRow + condition + onConflict + ")"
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
