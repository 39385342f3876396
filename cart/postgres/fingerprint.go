package postgres

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/cart"
)

// Landmarks are what a database with carts is known again by. They are read, and nothing is written for them: so every
// database has them, and every copy of it. They can be kept as JSON.
type Landmarks struct {
	Rows        []Landmark `json:"rows,omitempty"`
	Made        int64      `json:"made,omitempty"`        // when its tables were, in microseconds of Unix time; 0 if it does not tell
	Incarnation int64      `json:"incarnation,omitempty"` // that it was in
	Database    string     `json:"database,omitempty"`    // system identifier, database name and schema; empty if unknown

	Emptied  time.Time `json:"emptied,omitzero"`   // when it was found emptied, by its clock: then the above are from before
	Accepted string    `json:"accepted,omitempty"` // drawn when it was last accepted as it is

	foreign bool
}

// Foreign reports whether these are the [Options.Landmarks] and belong to another database than the store's. That lasts until
// the database is accepted or found emptied.
func (l *Landmarks) Foreign() bool { return l.foreign }

// Landmark is a row of a cart. First revisions are random, so one that a node wrote anew is not taken for it.
type Landmark struct {
	ID       []byte `json:"id"`
	Revision int64  `json:"revision"`
	Expires  int64  `json:"expires,omitempty"` // in milliseconds of Unix time; 0: never
}

// same reports whether both are one row, at whatever times.
func (l Landmark) same(o Landmark) bool {
	const maxWrites = 1 << 32
	writes := l.Revision - o.Revision
	return slices.Equal(l.ID, o.ID) && -maxWrites < writes && writes < maxWrites
}

// Like reports whether both tell the same, but for writes to the rows.
func (l *Landmarks) Like(o *Landmarks) bool {
	return l.Made == o.Made && l.Incarnation == o.Incarnation && l.Emptied.Equal(o.Emptied) && l.Accepted == o.Accepted &&
		l.Database == o.Database && slices.EqualFunc(l.Rows, o.Rows, Landmark.same)
}

// standIn reports whether one of the rows is still there.
func (l *Landmarks) anyRowIn(v *observation) bool {
	return slices.ContainsFunc(l.Rows, func(r Landmark) bool { return slices.ContainsFunc(v.found, r.same) })
}

// lostIn reports whether the rows are gone, and neither a purge explains that, nor that it is an earlier copy of the database.
func (l *Landmarks) lostIn(v *observation) bool {
	purged := v.now.Add(-cart.TimeToPurge).UnixMilli()
	lasting := slices.ContainsFunc(l.Rows, func(r Landmark) bool { return r.Expires == 0 || r.Expires >= purged })
	copied := l.Made != 0 && v.Made == l.Made && v.Incarnation != l.Incarnation && len(v.Rows) > 0
	return lasting && !copied && !l.anyRowIn(v)
}

// mayPrecede reports whether the landmarks may be from before the surveyed database was emptied: it has the same tables or the
// same identity, or it is a replacement that is newer and has no carts yet.
func (l *Landmarks) mayPrecede(v *observation) bool {
	sameTables := l.Made != 0 && l.Made == v.Made
	sameDatabase := l.Database != "" && l.Database == v.Database
	replacement := len(v.Rows) == 0 && (v.Made == 0 || v.Made > l.Made)
	return sameTables || sameDatabase || replacement
}

// survey is a database at one point in time.
type observation struct {
	Landmarks
	now   time.Time
	found []Landmark // of the rows that were looked for
	note  []byte     // nil where there is none
	first bool       // the known landmarks are from an earlier process, and have not been matched to this database
}

// selectSurvey takes the first and the last rows for a sample: ids are random.
const selectObservation = `SELECT 'found', id, revision, coalesce(expires_at, 0) FROM carts WHERE id = ANY($1)
	UNION ALL (SELECT 'sample', id, revision, coalesce(expires_at, 0) FROM carts ORDER BY id LIMIT 8)
	UNION ALL (SELECT 'sample', id, revision, coalesce(expires_at, 0) FROM carts ORDER BY id DESC LIMIT 8)
	UNION ALL SELECT 'note', delta, 0, 0 FROM fragments WHERE id = '' AND checksum = 0
	UNION ALL SELECT 'now', NULL, 0, (extract(epoch FROM clock_timestamp()) * 1000)::BIGINT`

// survey looks for the rows that are known, and those of some more ids.
func (s *Store) observe(ctx context.Context, known *Landmarks, ids [][]byte) (v *observation, err error) {
	err = s.read(ctx, func(ctx context.Context, c querier) (err error) {
		v, err = s.observeOn(ctx, c, known, ids)
		return err
	})
	return v, err
}

// surveyOn is survey without the breaker and retries.
func (s *Store) observeOn(ctx context.Context, c querier, known *Landmarks, ids [][]byte) (*observation, error) {
	for _, r := range known.Rows {
		ids = append(ids, r.ID)
	}
	v, err := readObservation(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	v.first = known == s.opts.Landmarks || known.foreign
	v.Made, v.Database, v.Incarnation = known.Made, known.Database, s.incarnation.Load()
	moved := v.first || v.Incarnation != known.Incarnation
	if moved {
		v.Database, err = readIdentity(ctx, c)
	}
	if err == nil && (moved || !known.anyRowIn(v)) {
		v.Made, err = readCreationTime(ctx, c)
	}
	return v, err
}

func readObservation(ctx context.Context, c querier, ids [][]byte) (*observation, error) {
	rows, err := c.Query(ctx, selectObservation, ids)
	if err != nil {
		return nil, err
	}
	var v observation
	var kind string
	var data []byte
	var revision, at int64
	_, err = pgx.ForEachRow(rows, []any{&kind, &data, &revision, &at}, func() error {
		switch kind {
		case "found":
			v.found = append(v.found, Landmark{data, revision, at})
		case "sample":
			v.Rows = append(v.Rows, Landmark{data, revision, at})
		case "note":
			v.note = data
		case "now":
			v.now = time.UnixMilli(at).UTC()
		}
		return nil
	})
	return &v, err
}

// readMade returns when the tables were made, or 0 where the database does not tell.
func readCreationTime(ctx context.Context, c querier) (made int64, err error) {
	rows, err := c.Query(ctx, "SELECT coalesce((extract(epoch FROM min(tstamp)) * 1000000)::BIGINT, 0) FROM goose_db_version")
	if err == nil {
		made, err = pgx.CollectExactlyOneRow(rows, pgx.RowTo[int64])
	}
	var pgErr *pgconn.PgError
	if errors.As(err, &pgErr) && pgErr.Code == "42501" || isMissingTable(err) { // no right to read it
		return 0, nil
	}
	return made, err
}

// readIdentity returns the value for [Landmarks.Database]. It is empty if the server lacks the function or denies access to it.
func readIdentity(ctx context.Context, c querier) (identity string, err error) {
	rows, err := c.Query(ctx, "SELECT concat_ws('/', system_identifier, current_database(), current_schema()) FROM pg_control_system()")
	if err == nil {
		identity, err = pgx.CollectExactlyOneRow(rows, pgx.RowTo[string])
	}
	// Class 42 is "syntax error or access rule violation", and 0A is "feature not supported".
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && (strings.HasPrefix(e.Code, "42") || strings.HasPrefix(e.Code, "0A")) {
		return "", nil
	}
	return identity, err
}
