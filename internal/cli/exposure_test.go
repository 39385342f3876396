package cli

import (
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"

	"cartd/cart/spill"
)

// passwordServer starts a fake PostgreSQL server without TLS and returns its URL. The server sends the given
// authentication challenge and rejects every password.
func passwordServer(t *testing.T, challenge pgproto3.BackendMessage) (url string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serve := func(conn net.Conn) { // errors are ignored because the client reports them
		defer conn.Close()
		b := pgproto3.NewBackend(conn, conn)
		first, _ := b.ReceiveStartupMessage()
		if _, ok := first.(*pgproto3.StartupMessage); !ok {
			_, _ = conn.Write([]byte("N"))
			return
		}
		b.Send(challenge)
		_ = b.Flush()
		_, _ = b.Receive()
		b.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28P01"})
		_ = b.Flush()
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			serve(conn)
		}
	})
	t.Cleanup(func() {
		l.Close()
		serving.Wait()
	})
	return "postgres://cartd:sesame@" + l.Addr().String() + "/cartd"
}

// TestInsecureDatabaseWarnings checks that every command that connects to PostgreSQL logs once if sslmode does not
// protect the connection, and once if the password was sent in plain text.
func TestInsecureDatabaseWarnings(t *testing.T) {
	t.Parallel()
	plain := passwordServer(t, new(pgproto3.AuthenticationCleartextPassword))
	scram := passwordServer(t, &pgproto3.AuthenticationSASL{AuthMechanisms: []string{"SCRAM-SHA-256"}})
	unsaved := filepath.Join(t.TempDir(), "unsaved")
	if _, err := spill.Write(unsaved, slices.Values([]spill.Change{{Payload: []byte{1}}})); err != nil {
		t.Fatal(err)
	}
	for url, want := range map[string][2]int{
		plain:                                 {1, 1},
		plain + "?sslmode=disable":            {0, 1},
		plain + "?sslmode=verify-full":        {0, 0},
		plain + "?require_auth=scram-sha-256": {1, 0},
		scram:                                 {1, 0},
	} {
		for _, args := range [][]string{
			append(serveArgs(), "--database-url", url),
			{"migrate", "--database-url", url},
			{"database", "accept", "--database-url", url},
			{"restore", "--database-url", url, unsaved},
			{"restore", "--data-dir", t.TempDir(), url},
		} {
			var output logBuffer
			code := Run(t.Context(), args, nil, &output, &output)
			log := output.String()
			got := [2]int{strings.Count(log, `"WARN","msg":"sslmode does not verify`), strings.Count(log, `"ERROR","msg":"the database password was sent`)}
			if code != 1 || got != want || strings.Contains(log, "sesame") {
				t.Errorf("%q: got exit code %d and %v warnings, want 1 and %v:\n%s", args, code, got, want, log)
			}
		}
	}
}
