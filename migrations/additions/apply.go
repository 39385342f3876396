package additions

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"cartd/internal/base/retry"
)

// Mode says how far [Schema.Apply] goes.
type Mode int

const (
	// Quick makes only the changes that take a moment. It leaves out the indexes of large tables.
	Quick Mode = iota
	// Full also waits longer for locks, and indexes large tables. PostgreSQL's writers are not blocked meanwhile, but SQLite's
	// are.
	Full
	// Forced is like Full, but never assumes that a dump is being restored.
	Forced
)

// ErrLargeTable means that an index was left out in the mode [Quick].
var ErrLargeTable = errors.New("the table is too large to be indexed at once")

// buildDirectly is the remedy for a canceled index build. Only a session of its own can turn the role's timeout off.
const buildDirectly = "run cartd migrate on a direct connection, because statement_timeout applies behind a connection pooler"

// largeTable is the number of rows above which building an index would delay writers noticeably.
const largeTable = 2000

// Engine holds what differs between [Postgres] and [SQLite].
type Engine interface {
	selectState(s *Schema) string
	// lock keeps other processes from extending s, and from indexing the given tables, until tx ends.
	lock(ctx context.Context, tx *sql.Tx, s *Schema, tables []string, mode Mode) error
	// adapt returns the SQL that makes a, except for its indexes, in a schema that has the given state.
	adapt(ctx context.Context, db *sql.DB, st State, a Addition) (script, error)
	// isSubscriber reports whether the rows of s are replicated from another database.
	isSubscriber(ctx context.Context, db *sql.DB, s *Schema) (bool, error)
	// indexLarge returns the statement that indexes a large table, outside a transaction.
	indexLarge(i Index) string
}

// script is the SQL for one addition.
type script struct {
	create   string // the statements of the file
	handOver string // sets the owner of new objects; may be empty
	access   Access
}

// Result says why additions are still missing after [Schema.Apply].
type Result struct {
	Essential error // concerns an addition with tables or columns, without which a feature is unavailable
	Optional  error // concerns any other addition, a deferred index or the version table

	outcomes []outcome // for [Backlog]
}

// outcome says why an addition is missing. err is nil if it is complete.
type outcome struct {
	addition Addition
	err      error
}

// Err returns nil if the schema is complete.
func (r Result) Err() error { return cmp.Or(r.Essential, r.Optional) }

// note records the failure of an addition. A missing privilege is expected, so it never hides another error.
func (r *Result) note(name string, essential bool, err error) {
	if err == nil {
		return
	}
	if sqlState(err) == insufficientPrivilege {
		err = fmt.Errorf("%w: %w", ErrNotPermitted, err)
	}
	kept := &r.Optional
	if essential && !errors.Is(err, ErrLargeTable) {
		kept = &r.Essential
	}
	replaces := errors.Is(*kept, ErrNotPermitted) && !errors.Is(err, ErrNotPermitted)
	if *kept == nil || replaces {
		*kept = fmt.Errorf("add %s: %w", name, err)
	}
}

// Apply makes the missing additions, and updates the version table. The numbered migrations must have run. A failed addition
// does not stop the others. If nothing is missing, Apply neither writes nor locks.
func (s *Schema) Apply(ctx context.Context, db *sql.DB, engine Engine, mode Mode) (result Result) {
	r := runner{schema: s, db: db, engine: engine, mode: mode}
	state, err := r.inspect(ctx, db)
	if err != nil {
		return Result{Essential: fmt.Errorf("inspect the schema: %w", err)}
	}
	var complete []Addition
	for _, a := range s.Additions {
		changes := errors.Is(state.Check(a), ErrPending)
		err := r.apply(ctx, state, a)
		if changes && err == nil { // a later addition may index the new tables
			state, err = r.inspect(ctx, db)
			if err != nil {
				return Result{Essential: fmt.Errorf("inspect the schema: %w", err)}
			}
		}
		result.note(a.Name, a.storesData(), err)
		if ctx.Err() == nil {
			result.outcomes = append(result.outcomes, outcome{a, err})
		}
		if err == nil {
			complete = append(complete, a)
		}
	}
	const essential = false // the version table stores no data of the service
	result.note(s.versions, essential, r.record(ctx, state, complete))
	return result
}

// migrateAttempts is how often Migrate tries to get its locks, a second apart.
const migrateAttempts = 240

// Migrate is [Schema.Apply] on PostgreSQL for the command cartd migrate. It waits for other sessions, and fails only if an
// essential addition does. Even that is only a warning for a role without privileges, which needs none for up-to-date
// numbered migrations either.
func (s *Schema) Migrate(ctx context.Context, db *sql.DB, mode Mode, log *slog.Logger) error {
	result := s.Apply(ctx, db, Postgres, mode)
	for attempt := 1; attempt < migrateAttempts && IsContention(result.Essential); attempt++ {
		retry.Sleep(ctx, time.Second) // leave the table to writers most of the time
		result = s.Apply(ctx, db, Postgres, mode)
	}
	if result.Essential != nil && !errors.Is(result.Essential, ErrNotPermitted) {
		return result.Essential
	}
	if err := result.Err(); err != nil {
		log.Warn("the schema is incomplete; nodes work without the missing parts; fix the cause in the error, then run cartd migrate again",
			"error", err)
	}
	return ctx.Err()
}

// runner is one call of Apply.
type runner struct {
	schema *Schema
	db     *sql.DB
	engine Engine
	mode   Mode
}

// querier is a database or a transaction.
type querier interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

func (r runner) inspect(ctx context.Context, q querier) (State, error) {
	var text string
	if err := q.QueryRowContext(ctx, r.engine.selectState(r.schema)).Scan(&text); err != nil {
		return State{}, err
	}
	if r.mode == Forced {
		text += "," + r.schema.lastIndex
	}
	return r.schema.ParseState(text), nil
}

// locked calls f in a transaction that holds the locks for changing the given tables. f gets the state at that time, because
// another process may have changed the schema meanwhile.
func (r runner) locked(ctx context.Context, tables []string, f func(*sql.Tx, State) error) error {
	return transact(ctx, r.db, func(tx *sql.Tx) error {
		if err := r.engine.lock(ctx, tx, r.schema, tables, r.mode); err != nil {
			return err
		}
		current, err := r.inspect(ctx, tx)
		if err != nil {
			return err
		}
		return f(tx, current)
	})
}

// transact calls f in a transaction in which each statement sees the latest commits, whatever the server's default is.
func transact(ctx context.Context, db *sql.DB, f func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelReadCommitted})
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := f(tx); err != nil {
		return err
	}
	return tx.Commit()
}

// apply completes one addition, unless the earlier state shows that there is nothing that it could do.
func (r runner) apply(ctx context.Context, before State, a Addition) error {
	if err := before.Check(a); !errors.Is(err, ErrPending) {
		return err
	}
	statements, err := r.engine.adapt(ctx, r.db, before, a)
	if err != nil {
		return err
	}
	var large []Index
	var partial bool // some indexes are left to the owner of their table
	err = r.locked(ctx, before.liveTables(a), func(tx *sql.Tx, current State) error {
		err := current.Check(a)
		if !errors.Is(err, ErrPending) {
			return err
		}
		creates := !current.Usable(a)
		if creates {
			if _, err := tx.ExecContext(ctx, statements.create); err != nil {
				return err
			}
		}
		indexes := current.buildableIndexes(a)
		partial = len(indexes) < len(current.missingIndexes(a))
		large, err = indexSmall(ctx, tx, indexes)
		if err == nil && creates {
			err = statements.finish(ctx, tx)
		}
		return err
	})
	if err != nil {
		return err
	}
	err = indexLarge(ctx, r.db, r.engine, large, r.mode)
	if err == nil && partial {
		return ErrNotPermitted
	}
	return err
}

// indexSmall builds the indexes of small tables, and returns the others. It first drops any index of the same name, such as
// the remains of an interrupted build.
func indexSmall(ctx context.Context, tx *sql.Tx, indexes []Index) (large []Index, err error) {
	for _, i := range indexes {
		var isLarge bool
		probe := fmt.Sprintf("SELECT EXISTS (SELECT 1 FROM %s LIMIT 1 OFFSET %d)", i.Table, largeTable)
		if err := tx.QueryRowContext(ctx, probe).Scan(&isLarge); err != nil {
			return nil, err
		}
		statements := "DROP INDEX IF EXISTS " + i.Name
		if isLarge {
			large = append(large, i)
		} else {
			statements += ";" + i.create("")
		}
		if _, err := tx.ExecContext(ctx, statements); err != nil {
			return nil, err
		}
	}
	return large, nil
}

func indexLarge(ctx context.Context, db *sql.DB, engine Engine, indexes []Index, mode Mode) error {
	if len(indexes) > 0 && mode == Quick {
		return ErrLargeTable
	}
	for _, i := range indexes {
		_, err := db.ExecContext(ctx, engine.indexLarge(i))
		if sqlState(err) == queryCanceled && ctx.Err() == nil {
			err = fmt.Errorf("%w; %s", err, buildDirectly)
		}
		if err != nil {
			return fmt.Errorf("build the index %s: %w", i.Name, err)
		}
	}
	return nil
}
