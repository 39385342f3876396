package additions

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// The reasons why an addition is missing.
var (
	// ErrPending means that nothing prevents [Schema.Apply] from making the addition.
	ErrPending = errors.New("the addition has not been made yet")
	// ErrNotPermitted means that the role lacks a privilege.
	ErrNotPermitted = errors.New("this role may not add to the schema; run cartd migrate as the owner of the tables")
	// ErrRestoring means that a released index is missing, as it is during a restore.
	ErrRestoring = errors.New("a dump may be being restored, because an index is missing")
)

// These facts are part of a [State] beside the names of objects.
const (
	isOwner     = "is owner"      // the role may alter the released tables
	mayCreate   = "may create"    // the role may create objects in their PostgreSQL schema
	mayHandOver = "may hand over" // the role can make its new objects belong to the owner of the released tables
)

// State is what the system catalog says about a schema.
type State struct {
	schema *Schema
	facts  []string // includes the tables, views and valid indexes that exist, and columns as table.column
}

// SelectState returns a query for PostgreSQL that needs no privileges, and yields one text for [Schema.ParseState].
func (s *Schema) SelectState() string { return s.selectState }

// ParseState parses the result of [Schema.SelectState].
func (s *Schema) ParseState(text string) State { return State{s, strings.Split(text, ",")} }

func (st State) has(fact string) bool { return slices.Contains(st.facts, fact) }

func (st State) lacks(fact string) bool { return !st.has(fact) }

// Usable reports whether all of a exists, except perhaps its indexes.
func (st State) Usable(a Addition) bool {
	return !slices.ContainsFunc(a.relations(), st.lacks) && !slices.ContainsFunc(a.columns, st.lacks)
}

// missingIndexes returns the indexes of a that must be built. An index that predates its table's new columns belongs to an
// earlier form of the addition, and counts as missing.
func (st State) missingIndexes(a Addition) (missing []Index) {
	for _, i := range a.Indexes {
		outdated := slices.Contains(a.altered, i.Table) && !st.Usable(a)
		if outdated || st.lacks(i.Name) {
			missing = append(missing, i)
		}
	}
	return missing
}

// liveTables returns the existing tables that must be altered or indexed to complete a.
func (st State) liveTables(a Addition) (tables []string) {
	if !st.Usable(a) {
		tables = slices.Clone(a.altered)
	}
	for _, i := range st.missingIndexes(a) {
		if st.has(i.Table) {
			tables = append(tables, i.Table)
		}
	}
	slices.Sort(tables)
	return slices.Compact(tables)
}

// Check returns nil if all of a exists. Otherwise the error wraps [ErrRestoring], [ErrNotPermitted] or [ErrPending].
func (st State) Check(a Addition) error {
	if st.Usable(a) && len(st.missingIndexes(a)) == 0 {
		return nil
	}
	if err := st.checkRestore(); err != nil {
		return err
	}
	if !st.permits(a) {
		return ErrNotPermitted
	}
	return ErrPending
}

// permits reports whether the role may complete a.
func (st State) permits(a Addition) bool {
	changesExisting := len(st.liveTables(a)) > 0 || len(a.Views) > 0 // views and functions are replaced
	if changesExisting && st.lacks(isOwner) {
		return false
	}
	// Objects that belonged to another role would keep the owner from restoring a dump over them.
	creates := slices.ContainsFunc(a.relations(), st.lacks)
	exempt := a.Name == st.schema.anyOwner
	if creates && !exempt && st.lacks(mayHandOver) {
		return false
	}
	return st.has(mayCreate)
}

func (st State) checkRestore() error {
	if st.lacks(st.schema.lastIndex) {
		return fmt.Errorf("%w: %s", ErrRestoring, st.schema.lastIndex)
	}
	return nil
}

// Pending reports whether [Schema.Apply] has an addition to make.
func (st State) Pending() bool {
	return slices.ContainsFunc(st.schema.Additions, func(a Addition) bool { return errors.Is(st.Check(a), ErrPending) })
}

// versionTable returns the addition that creates a version table.
func versionTable(name string) Addition {
	const columns = "version BIGINT NOT NULL PRIMARY KEY, name TEXT NOT NULL, recorded_at TIMESTAMPTZ NOT NULL DEFAULT CURRENT_TIMESTAMP"
	return Addition{
		Name:       name,
		Tables:     []Table{{Name: name}},
		statements: []string{"CREATE TABLE IF NOT EXISTS " + name + " (" + columns + ")"},
	}
}

// record makes the version table list the complete additions, and no others that this release knows. Nothing depends on
// the table, so a role that may not read it leaves it alone.
func (r runner) record(ctx context.Context, before State, complete []Addition) error {
	s := r.schema
	if err := r.apply(ctx, before, s.versionTable); err != nil {
		return err
	}
	versions, rows := make([]string, len(complete)), make([]string, len(complete))
	for i, a := range complete {
		versions[i] = strconv.Itoa(a.Version)
		rows[i] = fmt.Sprintf("(%d, '%s')", a.Version, a.Name)
	}
	known := fmt.Sprintf("FROM %s WHERE version <= %d", s.versions, len(s.Additions))
	wrong := known + " AND version NOT IN (" + strings.Join(slices.Concat([]string{"0"}, versions), ", ") + ")"

	var recorded, mistaken int
	err := r.db.QueryRowContext(ctx, "SELECT (SELECT count(*) "+known+"), (SELECT count(*) "+wrong+")").Scan(&recorded, &mistaken)
	if sqlState(err) == insufficientPrivilege {
		return nil
	}
	if err != nil {
		return err
	}
	if recorded == len(complete) && mistaken == 0 {
		return nil
	}
	statements := "DELETE " + wrong
	if len(rows) > 0 {
		// Naming the key makes this fail while a dump is being restored, where a second copy of a row would break the key.
		statements += "; INSERT INTO " + s.versions + " (version, name) VALUES " + strings.Join(rows, ", ") + " ON CONFLICT (version) DO NOTHING"
	}
	return r.locked(ctx, nil, func(tx *sql.Tx, current State) error {
		if err := current.checkRestore(); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, statements)
		return err
	})
}
