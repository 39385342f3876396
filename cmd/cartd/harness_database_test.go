package main

import (
	"testing"

	"github.com/jackc/pgx/v5"
)

func connectTo(t testing.TB, url string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// tablesOf asks for the tables of a schema, so that a test misses none that is added.
func tablesOf(t testing.TB, conn *pgx.Conn) (names []string) {
	t.Helper()
	if err := conn.QueryRow(t.Context(), "SELECT array_agg(tablename::text) FROM pg_tables WHERE schemaname = current_schema()").Scan(&names); err != nil {
		t.Fatal(err)
	}
	return names
}
