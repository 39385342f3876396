package additions

import (
	"context"
	"database/sql"
	"strings"
)

// SQLite is the [Engine] for a database whose transactions begin with BEGIN IMMEDIATE.
var SQLite Engine = sqlite{}

type sqlite struct{}

// selectState reports the last index as present, because no restore runs in a file that is in use.
func (sqlite) selectState(s *Schema) string {
	return `SELECT group_concat(fact) FROM (
		SELECT name AS fact FROM sqlite_schema
		UNION ALL SELECT t.name || '.' || c.name FROM sqlite_schema AS t, pragma_table_info(t.name) AS c WHERE t.type = 'table'
		UNION ALL VALUES ('` + isOwner + `'), ('` + mayCreate + `'), ('` + mayHandOver + `'), ('` + s.lastIndex + `'))`
}

// lock does nothing, because the transaction has locked the whole file.
func (sqlite) lock(context.Context, *sql.Tx, *Schema, []string, Mode) error { return nil }

var sqliteTypes = strings.NewReplacer("BYTEA", "BLOB", "TIMESTAMPTZ", "TEXT")

func (sqlite) adapt(_ context.Context, _ *sql.DB, _ State, a Addition) (script, error) {
	return script{create: sqliteTypes.Replace(strings.Join(a.statements, ";\n"))}, nil
}

func (sqlite) isSubscriber(context.Context, *sql.DB, *Schema) (bool, error) { return false, nil }

func (sqlite) indexLarge(i Index) string { return i.create("") }
