package postgres

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/internal/base/pg"
)

// Landmarks are the fingerprint of a database: the creation time of its tables and a few sampled rows. They distinguish
// an emptied database from a new one. They are derived by reading alone, so every database and every copy of it has
// them. They can be stored as JSON.
type Landmarks struct {
	Rows        []Landmark `json:"rows,omitempty"`
	Made        int64      `json:"made,omitempty"`        // creation time of the tables in Unix microseconds; 0 if unknown
	Incarnation int64      `json:"incarnation,omitempty"` // the database's incarnation when it was observed
	Database    string     `json:"database,omitempty"`    // system identifier, database name and schema; empty if unknown

	Emptied  time.Time `json:"emptied,omitzero"`   // when it was found emptied, by its own clock; Rows and Made then predate that
	Accepted string    `json:"accepted,omitempty"` // random value that identifies the last call of Accept

	foreign bool
}

// Foreign reports whether l came from [Options.Landmarks] and belongs to a different database than the store's. This
// lasts until the database is accepted or found emptied.
func (l *Landmarks) Foreign() bool { return l.foreign }

// Landmark identifies a sampled cart row. First revisions are random, so a row that a node has recreated is not
// mistaken for the original.
type Landmark struct {
	ID       []byte `json:"id"`
	Revision int64  `json:"revision"`
	Expires  int64  `json:"expires,omitempty"` // in Unix milliseconds; 0 means never
}

// same reports whether l and o are the same row, possibly observed at different revisions.
func (l Landmark) same(o Landmark) bool {
	const maxWrites = 1 << 32
	writes := l.Revision - o.Revision
	return slices.Equal(l.ID, o.ID) && -maxWrites < writes && writes < maxWrites
}

// Like reports whether l and o are equal, ignoring updates to the sampled rows.
func (l *Landmarks) Like(o *Landmarks) bool {
	return l.Made == o.Made && l.Incarnation == o.Incarnation && l.Emptied.Equal(o.Emptied) && l.Accepted == o.Accepted &&
		l.Database == o.Database && slices.EqualFunc(l.Rows, o.Rows, Landmark.same)
}

// anyRowIn reports whether the observation found any of l's sampled rows.
func (l *Landmarks) anyRowIn(v *observation) bool {
	return slices.ContainsFunc(l.Rows, func(r Landmark) bool { return slices.ContainsFunc(v.found, r.same) })
}

// lostIn reports whether all of l's sampled rows are missing from the observation without a harmless explanation. The
// harmless explanations are that they were all due to be purged, or that the database is an earlier copy.
func (l *Landmarks) lostIn(v *observation) bool {
	purged := v.now.Add(-rules.TimeToPurge).UnixMilli()
	lasting := slices.ContainsFunc(l.Rows, func(r Landmark) bool { return r.Expires == 0 || r.Expires >= purged })
	copied := l.Made != 0 && v.Made == l.Made && v.Incarnation != l.Incarnation && len(v.Rows) > 0
	return lasting && !copied && !l.anyRowIn(v)
}

// mayPrecede reports whether l may describe the observed database before it was emptied. That is the case if the
// database has the same tables or the same identity, or if it is a newer replacement that has no carts yet.
func (l *Landmarks) mayPrecede(v *observation) bool {
	sameTables := l.Made != 0 && l.Made == v.Made
	sameDatabase := l.Database != "" && l.Database == v.Database
	replacement := len(v.Rows) == 0 && (v.Made == 0 || v.Made > l.Made)
	return sameTables || sameDatabase || replacement
}

// observation is the state of a database at one point in time, as far as it matters for the fingerprint.
type observation struct {
	Landmarks
	now        time.Time
	found      []Landmark // the requested rows that exist
	fragmented [][]byte   // the requested ids that have fragments
	note       []byte     // the emptied note, or nil
	first      bool       // the known fingerprint is from an earlier process, and has not been matched to this database
}

func (v *observation) hasSnapshot(id rules.ID) bool {
	return slices.ContainsFunc(v.found, func(r Landmark) bool { return slices.Equal(r.ID, id[:]) })
}

func (v *observation) hasFragment(id rules.ID) bool {
	return slices.ContainsFunc(v.fragmented, func(other []byte) bool { return slices.Equal(other, id[:]) })
}

// selectObservation samples the first and last rows by id, which is a random sample because ids are random.
const selectObservation = `SELECT 'found', id, revision, coalesce(expires_at, 0) FROM carts WHERE id = ANY($1)
	UNION ALL SELECT DISTINCT 'fragmented', id, 0, 0 FROM fragments WHERE id = ANY($1)
	UNION ALL (SELECT 'sample', id, revision, coalesce(expires_at, 0) FROM carts ORDER BY id LIMIT 8)
	UNION ALL (SELECT 'sample', id, revision, coalesce(expires_at, 0) FROM carts ORDER BY id DESC LIMIT 8)
	UNION ALL SELECT 'note', delta, 0, 0 FROM fragments WHERE id = '' AND checksum = 0
	UNION ALL SELECT 'now', NULL, 0, (extract(epoch FROM clock_timestamp()) * 1000)::BIGINT`

// observe samples the database, and looks up the rows of the known fingerprint and the given ids.
func (s *Store) observe(ctx context.Context, known *Landmarks, ids [][]byte) (v *observation, err error) {
	err = s.read(ctx, func(ctx context.Context, c querier) (err error) {
		v, err = s.observeOn(ctx, c, known, ids)
		return err
	})
	return v, err
}

// observeOn is observe without the circuit breaker and retries.
func (s *Store) observeOn(ctx context.Context, c querier, known *Landmarks, ids [][]byte) (*observation, error) {
	for _, r := range known.Rows {
		ids = append(ids, r.ID)
	}
	v, err := readObservation(ctx, c, ids)
	if err != nil {
		return nil, err
	}
	v.first = known == s.opts.Landmarks || known.foreign
	v.Made = known.Made
	v.Database = known.Database
	v.Incarnation = s.incarnation.Load()
	moved := v.first || v.Incarnation != known.Incarnation
	if moved {
		v.Database, err = readIdentity(ctx, c)
	}
	stillEmpty := len(known.Rows) == 0 && len(v.Rows) == 0 // the creation time matters only together with rows
	unchanged := !moved && (stillEmpty || known.anyRowIn(v))
	if err == nil && !unchanged {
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
		case "fragmented":
			v.fragmented = append(v.fragmented, data)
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

// readCreationTime returns when the tables were created, in Unix microseconds, or 0 if that cannot be determined.
func readCreationTime(ctx context.Context, c querier) (made int64, err error) {
	rows, err := c.Query(ctx, "SELECT coalesce((extract(epoch FROM min(tstamp)) * 1000000)::BIGINT, 0) FROM goose_db_version")
	if err == nil {
		made, err = pgx.CollectExactlyOneRow(rows, pgx.RowTo[int64])
	}
	if pg.HasCode(err, "42501") || pg.IsMissingTable(err) { // 42501 is insufficient_privilege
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
	if pg.HasCode(err, "42") || pg.HasCode(err, "0A") {
		return "", nil
	}
	return identity, err
}
