package pgtest

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"net/url"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/internal/testutil"
)

// urlVariable names a server for the tests. DATABASE_URL would often name another project's database.
const urlVariable = "TEST_DATABASE_URL"

// shared is the server that all tests of this binary share.
var shared struct {
	mu     sync.Mutex
	server *Server
	err    error
}

// TB is the subset of [testing.TB] that [New] needs.
type TB interface {
	Helper()
	Cleanup(f func())
	Errorf(format string, args ...any)
	Fatal(args ...any)
	Skip(args ...any)
}

var _ TB = testing.TB(nil)

// New creates an empty schema and returns a URL that selects it. The schema is dropped after the test.
func New(tb TB) string {
	tb.Helper()
	server, err := serverURL()
	if errors.Is(err, ErrNoBinaries) {
		testutil.Missing(tb, err)
	}
	if err != nil {
		tb.Fatal(err)
	}
	u, err := url.Parse(server)
	if err != nil {
		tb.Fatal(urlVariable + " is not a valid URL") // err would reveal the password
	}
	schema := "test_" + strings.ToLower(rand.Text())
	if err := Exec(server, "CREATE SCHEMA "+schema); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := Exec(server, "DROP SCHEMA "+schema+" CASCADE"); err != nil {
			tb.Errorf("cannot drop the schema: %v", err)
		}
	})
	q := u.Query()
	q.Set("search_path", schema)
	u.RawQuery = q.Encode()
	return u.String()
}

func serverURL() (string, error) {
	if u := os.Getenv(urlVariable); u != "" {
		return u, nil
	}
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if shared.server == nil && shared.err == nil {
		// Parallel tests may each run several nodes, and a node uses up to 15 connections.
		shared.server, shared.err = create(Options{Settings: []string{"max_connections=400"}})
	}
	if shared.err != nil {
		return "", shared.err
	}
	return shared.server.URL, nil
}

// Close stops and removes the shared server, if [New] started one.
func Close() error {
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if shared.server == nil {
		return nil
	}
	return shared.server.remove()
}

// Count returns the number of rows in a table.
func Count(url, table string) (rows int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return 0, err
	}
	err = conn.QueryRow(ctx, "SELECT count(*) FROM "+table).Scan(&rows)
	return rows, errors.Join(err, conn.Close(ctx))
}

// Exec executes a statement on a new connection. It retries after a deadlock, because a statement that locks several
// tables, such as TRUNCATE, can deadlock with running nodes.
func Exec(url, statement string, args ...any) error {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}
	const deadlockDetected = "40P01"
	for {
		_, err = conn.Exec(ctx, statement, args...)
		if pgErr, ok := errors.AsType[*pgconn.PgError](err); !ok || pgErr.Code != deadlockDetected {
			return errors.Join(err, conn.Close(ctx))
		}
	}
}

// AnnounceSkip prints a notice on the terminal if a suite will be skipped because there is no PostgreSQL. The go command hides
// the output of a passing package without -v, so the skip would otherwise go unnoticed.
func AnnounceSkip(suite string) {
	if _, err := binaries(); !errors.Is(err, ErrNoBinaries) || os.Getenv(urlVariable) != "" || testutil.Long() {
		return
	}
	notice := fmt.Sprintf("skipping the PostgreSQL tests of %s: %v\n", suite, ErrNoBinaries)
	terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0)
	if err != nil {
		fmt.Print(notice)
		return
	}
	_, _ = terminal.WriteString(notice) // each skipped test also reports the reason
	_ = terminal.Close()
}

// RaiseParallelism raises the default of -parallel to at least four, and parses the flags. Call it in the TestMain of
// tests that spend most of their time waiting for servers.
func RaiseParallelism() {
	_ = flag.Set("test.parallel", strconv.Itoa(max(4, runtime.GOMAXPROCS(0)))) // every test binary has this flag
	flag.Parse()
}
