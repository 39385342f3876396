package pgtest

import (
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

func TestOnlyALateDisconnectLetsAStatementTakeEffect(t *testing.T) {
	url := Start(t).URL
	injector := NewInjector(t, url)

	const insert = "INSERT INTO saved VALUES ($1)"
	writes := map[string]func(*pgx.Conn) error{
		insert: func(c *pgx.Conn) error {
			_, err := c.Exec(t.Context(), insert, 1)
			return err
		},
		"commit": func(c *pgx.Conn) error {
			return pgx.BeginFunc(t.Context(), c, func(tx pgx.Tx) error {
				_, err := tx.Exec(t.Context(), insert, 1)
				return err
			})
		},
	}

	for fault, wantRows := range map[Fault]int{
		{Code: "53100"}:                0,
		{Code: "53100", Late: true}:    0,
		{Disconnect: true}:             0,
		{Disconnect: true, Late: true}: 1,
	} {
		for statement, write := range writes {
			if err := Exec(url, "DROP TABLE IF EXISTS saved; CREATE TABLE saved (n BIGINT)"); err != nil {
				t.Fatal(err)
			}
			conn, err := pgx.Connect(t.Context(), injector.URL)
			if err != nil {
				t.Fatal(err)
			}

			faults := map[string]Fault{statement: fault}
			injector.During(func() { err = write(conn) }, func(sql string) Fault { return faults[sql] })

			var code string
			if fromServer, ok := errors.AsType[*pgconn.PgError](err); ok {
				code = fromServer.Code
			}
			if err == nil || code != fault.Code || conn.IsClosed() != fault.Disconnect {
				t.Errorf("%s with %+v: got %v; closed: %t", statement, fault, err, conn.IsClosed())
			}
			_ = conn.Close(t.Context())

			if rows, err := Count(url, "saved"); rows != wantRows || err != nil {
				t.Errorf("%s with %+v: got %d rows and error %v, want %d rows", statement, fault, rows, err, wantRows)
			}
		}
	}
}
