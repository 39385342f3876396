package additions

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The reasons why an addition is missing.
var (
	// ErrPending means that nothing prevents [Schema.Apply] from making the addition.
	ErrPending = errors.New("the addition has not been made yet")
	// ErrNotPermitted means that the role lacks a privilege.
	ErrNotPermitted = errors.New("this role may not add to the schema; run cartd migrate as the owner of the tables")
	// ErrRestoring means that a base index is missing, as it is during a restore.
	ErrRestoring = errors.New("a dump may be being restored, because an index is missing")
)

// These facts are part of a [State] beside the names of objects.
const (
	isOwner     = "is owner"      // the role may alter the base tables
	mayCreate   = "may create"    // the role may create objects in their PostgreSQL schema
	mayHandOver = "may hand over" // the role can make its new objects belong to the owner of the base tables
	isForeign   = " is foreign"   // follows the name of a table that the role may not alter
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

// buildableIndexes returns the missing indexes of a that the role may build. The tables of one addition can have different
// owners, who then each build their part; see Schema.anyOwner.
func (st State) buildableIndexes(a Addition) []Index {
	return slices.DeleteFunc(st.missingIndexes(a), func(i Index) bool {
		if st.has(i.Table) {
			return st.has(i.Table + isForeign)
		}
		return !slices.Contains(a.relations(), i.Table) && st.lacks(mayHandOver) // the role cannot create the table first
	})
}

// liveTables returns the existing tables that must be altered or indexed to complete a.
func (st State) liveTables(a Addition) (tables []string) {
	if !st.Usable(a) {
		tables = slices.Clone(a.altered)
	}
	for _, i := range st.buildableIndexes(a) {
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
	if st.Usable(a) {
		return len(st.buildableIndexes(a)) > 0 && st.has(mayCreate)
	}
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

// Missing returns the names of the tables, views, columns and indexes of a that do not exist or are invalid.
func (st State) Missing(a Addition) []string {
	names := slices.DeleteFunc(slices.Concat(a.relations(), a.columns), st.has)
	for _, i := range st.missingIndexes(a) {
		names = append(names, i.Name)
	}
	return names
}

// Remedy says how an operator completes an addition after cartd migrate has left it out. It returns "" if a is complete.
func (st State) Remedy(a Addition) string {
	switch err := st.Check(a); {
	case err == nil:
		return ""
	case errors.Is(err, ErrRestoring):
		return "wait until the restore has ended, or create the index " + st.schema.lastIndex + " again, and repeat cartd migrate"
	case errors.Is(err, ErrNotPermitted):
		return "run cartd migrate as the owner of the tables"
	}
	return buildDirectly + "; if the warning has another cause, fix that first"
}
