package harness

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
)

// ConnectTo opens a connection to PostgreSQL, which the caller must close.
func ConnectTo(t testing.TB, url string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// TablesOf lists the tables in the current schema, so that tests also cover tables that are added later.
func TablesOf(t testing.TB, conn *pgx.Conn) (names []string) {
	t.Helper()
	if err := conn.QueryRow(t.Context(), "SELECT array_agg(tablename::text) FROM pg_tables WHERE schemaname = current_schema()").Scan(&names); err != nil {
		t.Fatal(err)
	}
	return names
}

// Query runs a statement that returns a single text value, and returns that value.
func Query(t *testing.T, url, statement string, args ...any) (text string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	err = conn.QueryRow(t.Context(), statement, args...).Scan(&text)
	if err := errors.Join(err, conn.Close(t.Context())); err != nil {
		t.Fatal(err)
	}
	return text
}
