package postgres

import (
	"context"
	"errors"
	"slices"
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

	Emptied  time.Time `json:"emptied,omitzero"`   // when it was found emptied, by its clock: then the above are from before
	Accepted string    `json:"accepted,omitempty"` // drawn when it was last accepted as it is
}

// Landmark is a row of a cart. First revisions are random, so one that a node wrote anew is not taken for it.
type Landmark struct {
	ID       []byte `json:"id"`
	Revision int64  `json:"revision"`
	Expires  int64  `json:"expires,omitempty"` // in milliseconds of Unix time; 0: never
}

// same reports whether both are one row, at whatever times.
func (l Landmark) same(o Landmark) bool {
	const mostWrites = 1 << 32
	writes := l.Revision - o.Revision
	return slices.Equal(l.ID, o.ID) && -mostWrites < writes && writes < mostWrites
}

// Like reports whether both tell the same, but for writes to the rows.
func (l *Landmarks) Like(o *Landmarks) bool {
	return l.Made == o.Made && l.Incarnation == o.Incarnation && l.Emptied.Equal(o.Emptied) && l.Accepted == o.Accepted &&
		slices.EqualFunc(l.Rows, o.Rows, Landmark.same)
}

// standIn reports whether one of the rows is still there.
func (l *Landmarks) standIn(v *survey) bool {
	return slices.ContainsFunc(l.Rows, func(r Landmark) bool { return slices.ContainsFunc(v.found, r.same) })
}

// lostIn reports whether the rows are gone, and neither a purge explains that, nor that it is an earlier copy of the database.
func (l *Landmarks) lostIn(v *survey) bool {
	purged := v.now.Add(-cart.TimeToPurge).UnixMilli()
	lasting := slices.ContainsFunc(l.Rows, func(r Landmark) bool { return r.Expires == 0 || r.Expires >= purged })
	copied := l.Made != 0 && v.Made == l.Made && v.Incarnation != l.Incarnation && len(v.Rows) > 0
	return lasting && !copied && !l.standIn(v)
}

// survey is a database at one point in time.
type survey struct {
	Landmarks
	now   time.Time
	found []Landmark // of the rows that were looked for
	note  []byte     // nil where there is none
}

// selectSurvey takes the first and the last rows for a sample: ids are random.
const selectSurvey = `SELECT 'found', id, revision, coalesce(expires_at, 0) FROM carts WHERE id = ANY($1)
	UNION ALL (SELECT 'sample', id, revision, coalesce(expires_at, 0) FROM carts ORDER BY id LIMIT 8)
	UNION ALL (SELECT 'sample', id, revision, coalesce(expires_at, 0) FROM carts ORDER BY id DESC LIMIT 8)
	UNION ALL SELECT 'note', delta, 0, 0 FROM fragments WHERE id = '' AND checksum = 0
	UNION ALL SELECT 'now', NULL, 0, (extract(epoch FROM clock_timestamp()) * 1000)::BIGINT`

// survey looks for the rows that are known, and those of some more ids.
func (s *Store) survey(ctx context.Context, known *Landmarks, ids [][]byte) (v *survey, err error) {
	for _, r := range known.Rows {
		ids = append(ids, r.ID)
	}
	err = s.read(ctx, func(ctx context.Context, c querier) (err error) {
		if v, err = readSurvey(ctx, c, ids); err != nil {
			return err
		}
		v.Made, v.Incarnation = known.Made, s.incarnation.Load()
		if v.Incarnation != known.Incarnation || !known.standIn(v) {
			v.Made, err = readMade(ctx, c)
		}
		return err
	})
	return v, err
}

func readSurvey(ctx context.Context, c querier, ids [][]byte) (*survey, error) {
	rows, err := c.Query(ctx, selectSurvey, ids)
	if err != nil {
		return nil, err
	}
	var v survey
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
func readMade(ctx context.Context, c querier) (made int64, err error) {
	rows, err := c.Query(ctx, "SELECT coalesce((extract(epoch FROM min(tstamp)) * 1000000)::BIGINT, 0) FROM goose_db_version")
	if err == nil {
		made, err = pgx.CollectExactlyOneRow(rows, pgx.RowTo[int64])
	}
	var refusal *pgconn.PgError
	if errors.As(err, &refusal) && refusal.Code == "42501" || lacksTable(err) { // no right to read it
		return 0, nil
	}
	return made, err
}
