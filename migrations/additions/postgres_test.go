package additions_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"go.uber.org/goleak"

	"cartd/internal/base/pg"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations"
	"cartd/migrations/additions"
)

func TestMain(m *testing.M) {
	pgtest.AnnounceSkip("migrations/additions")
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		if err := pgtest.Close(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
		os.Exit(code)
	}))
}

// database holds both schemas.
type database struct {
	*testing.T
	url    string
	source *pg.Source
	db     *sql.DB
}

func connect(t *testing.T, url string) database {
	t.Helper()
	source, err := pg.NewSource(url, pg.Options{})
	if err != nil {
		t.Fatal(err)
	}
	db := source.OpenDB()
	t.Cleanup(func() { _ = db.Close() })
	return database{t, url, source, db}
}

// create runs only the numbered migrations.
func create(t *testing.T, url string) database {
	t.Helper()
	d := connect(t, url)
	migrate := func(files fs.FS, dir, versions string) {
		schema, err := fs.Sub(files, dir)
		d.check(err)
		_, err = additions.MigrateNumbered(t.Context(), d.source, schema, versions)
		d.check(err)
	}
	migrate(migrations.Postgres, "postgres", "goose_db_version")
	migrate(migrations.Ledger, "ledger/postgres", migrations.LedgerVersions)
	return d
}

// extendAsThirdRelease makes the additions that release 0.3.0 made, without a version table.
func (d database) extendAsThirdRelease() {
	d.Helper()
	for _, a := range append([]additions.Addition{additions.Labels}, additions.Ledger.Additions[:3]...) {
		d.exec(strings.Join(a.SQL(), ";"))
	}
}

func (d database) as(role string) database {
	d.Helper()
	return connect(d.T, strings.Replace(d.url, "cartd@", role+"@", 1))
}

func (d database) check(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d database) exec(statements string) {
	d.Helper()
	d.check(pgtest.Exec(d.url, statements))
}

func (d database) text(query string) (text string) {
	d.Helper()
	d.check(d.db.QueryRowContext(d.Context(), query).Scan(&text))
	return text
}

func (d database) want(query, want string) {
	d.Helper()
	if got := d.text(query); got != want {
		d.Errorf("%s: got %q, want %q", query, got, want)
	}
}

func (d database) apply(mode additions.Mode) error {
	carts := additions.Carts.Apply(d.Context(), d.db, additions.Postgres, mode)
	ledger := additions.Ledger.Apply(d.Context(), d.db, additions.Postgres, mode)
	return errors.Join(carts.Err(), ledger.Err())
}

func (d database) wantError(mode additions.Mode, want error) {
	d.Helper()
	if err := d.apply(mode); !errors.Is(err, want) {
		d.Fatalf("got %v, want %v", err, want)
	}
}

// hold runs a statement in a transaction, which stays open until release is called or the test ends.
func (d database) hold(statement string) (release func()) {
	d.Helper()
	conn, err := pgx.Connect(d.Context(), d.url)
	d.check(err)
	release = func() { _ = conn.Close(context.WithoutCancel(d.Context())) }
	d.Cleanup(release)
	_, err = conn.Exec(d.Context(), "BEGIN; "+statement)
	d.check(err)
	return release
}

func versionsIn(table string) string {
	return "SELECT coalesce(string_agg(name, ' ' ORDER BY version), '') FROM " + table + " WHERE version < 900"
}

// wantComplete checks that the catalog and the version tables show every addition.
func (d database) wantComplete() {
	d.Helper()
	for table, s := range map[string]*additions.Schema{"cartd_additions": additions.Carts, "cartd_ledger_additions": additions.Ledger} {
		state := s.ParseState(d.text(s.SelectState()))
		var names []string
		for _, a := range s.Additions {
			if err := state.Check(a); err != nil {
				d.Errorf("%s: %v", a.Name, err)
			}
			names = append(names, a.Name)
		}
		d.want(versionsIn(table), strings.Join(names, " "))
	}
}

// selectIndexes identifies the indexes of release 0.3.0. The result changes if one is rebuilt.
const selectIndexes = `SELECT string_agg(oid::TEXT, ' ' ORDER BY oid) FROM pg_class
	WHERE relnamespace = current_schema()::REGNAMESPACE AND relkind = 'i' AND relname ~ '^(carts|cartd_ledger_(checkouts|outbox|payments))_'
		AND relname !~ 'email|reference'`

func TestAdoptionDoesNotTouchLiveTables(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	d := create(t, pgtest.New(t))
	d.extendAsThirdRelease()
	indexes := d.text(selectIndexes)
	release := d.hold("LOCK carts, fragments, cartd_ledger_checkouts, cartd_ledger_outbox, cartd_ledger_payments IN EXCLUSIVE MODE")
	d.check(additions.Ledger.Apply(t.Context(), d.db, additions.Postgres, additions.Quick).Essential)
	d.want(versionsIn("cartd_ledger_additions")+" AND version <= 9", // a new index of the payments has to wait
		"outbox_index payments list_indexes attempts deferred_erasures holds customer_merges email_index")
	if err := d.apply(additions.Quick); !additions.IsContention(err) {
		t.Fatalf("got %v, want a lock timeout for the columns that 0.3.0 lacks", err)
	}
	d.want(versionsIn("cartd_additions"), "labels views probes timelines")
	release()
	d.check(d.apply(additions.Quick))
	d.wantComplete()
	d.want(selectIndexes, indexes)

	d.hold(`LOCK carts, fragments, cartd_ledger_checkouts, cartd_ledger_offers, cartd_ledger_outbox, cartd_ledger_payments,
		goose_db_version, cartd_ledger, cartd_additions, cartd_ledger_additions IN EXCLUSIVE MODE`)
	d.check(d.apply(additions.Quick)) // a complete schema is only read
}

func TestAdditionsOfALaterRelease(t *testing.T) {
	t.Parallel()
	d := create(t, pgtest.New(t))
	d.check(d.apply(additions.Quick))
	d.exec(`CREATE TABLE cartd_ledger_future (id BYTEA); ALTER TABLE carts ADD later BIGINT;
		INSERT INTO cartd_additions VALUES (900, 'later'); INSERT INTO cartd_ledger_additions VALUES (900, 'future');
		DELETE FROM cartd_additions WHERE version = 1; DROP TABLE cartd_ledger_attempts`)
	d.check(d.apply(additions.Quick))
	d.wantComplete()
	d.want("SELECT a.name || ' ' || l.name FROM cartd_additions a JOIN cartd_ledger_additions l USING (version) WHERE version = 900", "later future")
}

func TestDroppedObjectsComeBack(t *testing.T) {
	t.Parallel()
	d := create(t, pgtest.New(t))
	d.check(d.apply(additions.Quick))
	d.exec("INSERT INTO cartd_ledger_payments VALUES ('id', 1, 0, 0, 0, 0, 'pi_1')")
	for _, statement := range []string{
		"DROP INDEX carts_by_label, cartd_ledger_outbox_checkouts, cartd_ledger_payments_age",
		"ALTER TABLE carts DROP hourly",
		"DROP VIEW fragments_notes",
		"DROP FUNCTION cartd_rows CASCADE",
		"DROP TABLE cartd_ledger_reservations",
		"DROP TABLE cartd_additions, cartd_ledger_additions",
	} {
		d.exec(statement)
		d.check(d.apply(additions.Quick))
		d.wantComplete()
	}
	d.want("SELECT reference FROM cartd_ledger_payments", "pi_1")
}

const fillCarts = "INSERT INTO carts (id, revision, state, checksum, version) SELECT int4send(i), 0, '', 0, 0 FROM generate_series(1, 2001) AS i"

func TestBlockedAdditionDoesNotStopTheOthers(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	d := create(t, pgtest.New(t))
	d.exec(fillCarts)
	release := d.hold("SELECT 1 FROM carts LIMIT 1") // as a dump does
	if err := d.apply(additions.Quick); !additions.IsContention(err) {
		t.Fatalf("got %v, want a lock timeout", err)
	}
	d.want(versionsIn("cartd_additions"), "views probes timelines")

	release()
	d.wantError(additions.Quick, additions.ErrLargeTable)
	d.want("SELECT count(kind) FROM carts", "0")
	d.want(versionsIn("cartd_additions"), "views probes timelines")
	d.check(d.apply(additions.Full))
	d.wantComplete()

	d.exec("DROP INDEX carts_by_label")
	d.wantError(additions.Quick, additions.ErrLargeTable)
	d.want(versionsIn("cartd_additions"), "views email_hashes probes timelines")
}

func TestAnotherInstallationInTheSearchPath(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	other := create(t, pgtest.New(t))
	other.check(other.apply(additions.Quick))
	other.exec("INSERT INTO fragments VALUES ('', 11, 'lease')")
	indexes, otherSchema := other.text(selectIndexes), other.text("SELECT current_schema()")

	own := create(t, pgtest.New(t))
	schema := own.text("SELECT current_schema()")
	both := connect(t, strings.Replace(own.url, schema, schema+","+otherSchema, 1))
	both.check(both.apply(additions.Quick))
	own.wantComplete()
	other.want(selectIndexes, indexes)
	own.want("SELECT count(*) FROM fragments_notes", "0")
	own.want("SELECT note FROM "+otherSchema+".fragments_notes", "lease")
}

// TestWithOwnServer runs the tests that need roles, a pooler or PostgreSQL's programs. Each gets a database on one server.
func TestWithOwnServer(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "default_transaction_isolation=repeatable read")
	for name, test := range map[string]func(d database, server *pgtest.Server, name string){
		"roles":      testRoles,
		"owner":      testAdditionsBelongToTheOwner,
		"stranger":   testRoleThatCannotHandOver,
		"denied":     testDeniedVersionTablesAndViews,
		"defaults":   testDefaultPrivilegesAreRevoked,
		"policies":   testRowSecurityIsCopied,
		"lessee":     testRowSecurityOfAnotherOwner,
		"patterns":   testDumpOfTablePatterns,
		"concurrent": testConcurrentBehindPooler,
		"restoring":  testRestoreIsNotDisturbed,
		"older":      testOlderDump,
		"own_schema": testOlderDumpOfOwnSchema,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(create(t, server.Database(t, name)), server, name)
		})
	}
}

func run(d database, server *pgtest.Server, program, name string, args ...string) string {
	d.Helper()
	return server.Run(d.T, program, append([]string{"-h", server.Dir(), "-U", "cartd", "-d", name}, args...)...)
}

func testRoles(d database, server *pgtest.Server, name string) {
	d.extendAsThirdRelease()
	d.exec(`CREATE ROLE node LOGIN; CREATE ROLE "nightly dump" LOGIN; CREATE ROLE viewer LOGIN;
		REVOKE CREATE ON SCHEMA public FROM PUBLIC;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO node;
		GRANT SELECT ON ALL TABLES IN SCHEMA public TO "nightly dump"; GRANT SELECT ON ALL SEQUENCES IN SCHEMA public TO "nightly dump"`)
	node := d.as("node")
	node.wantError(additions.Forced, additions.ErrNotPermitted)
	d.want("SELECT count(*) FROM pg_class WHERE relowner = 'node'::REGROLE", "0")

	d.check(d.apply(additions.Full))
	node.check(node.apply(additions.Quick))
	node.wantComplete()
	node.want("SELECT count(*) FROM cartd_ledger_attempts", "0")
	node.want("SELECT count(*) FROM fragments_change_log", "0")
	run(d, server, "pg_dump", name, "--role=nightly dump")
	d.want("SELECT has_table_privilege('nightly dump', 'cartd_ledger_attempts', 'INSERT')", "false")

	d.exec("GRANT SELECT ON fragments_erasures TO viewer")
	_, err := pgtest.Count(d.as("viewer").url, "fragments_erasures")
	if err == nil || !strings.Contains(err.Error(), "permission denied for table fragments") {
		d.Errorf("a role that may read only a view: got %v", err)
	}
}

func testConcurrentBehindPooler(d database, server *pgtest.Server, name string) {
	url := server.Bouncer(d.T, "pool_mode=transaction", "default_pool_size=3").URL(name)
	var nodes sync.WaitGroup
	for range 6 {
		node := connect(d.T, url)
		nodes.Go(func() {
			if err := node.apply(additions.Full); err != nil {
				d.Error(err)
			}
		})
	}
	nodes.Wait()
	d.wantComplete()
	connect(d.T, url).want("SELECT current_setting('lock_timeout') || ' ' || current_setting('search_path')", `0 "$user", public`)
}

// testRestoreIsNotDisturbed restores a dump over its own database, and lets a node try after each statement.
func testRestoreIsNotDisturbed(d database, server *pgtest.Server, name string) {
	d.check(d.apply(additions.Quick))
	dump := run(d, server, "pg_dump", name, "--clean", "--inserts")
	dump = regexp.MustCompile(`(?m)^(--|\\).*$`).ReplaceAllString(dump, "") // comments, and commands for psql
	restore, err := pgx.Connect(d.Context(), d.url)
	d.check(err)
	defer func() { _ = restore.Close(d.Context()) }()
	var held int
	for statement := range strings.SplitSeq(dump, ";\n") {
		if _, err := restore.Exec(d.Context(), statement); err != nil {
			d.Fatalf("%s: %v", statement, err)
		}
		if errors.Is(d.apply(additions.Full), additions.ErrRestoring) {
			held++
		}
	}
	if held == 0 {
		d.Error("the restore was never noticed")
	}
	d.wantComplete()
}

func testOlderDump(d database, server *pgtest.Server, name string) { restoreOlderDump(d, server, name) }

func testOlderDumpOfOwnSchema(d database, server *pgtest.Server, name string) {
	d.exec("ALTER SCHEMA public RENAME TO cartd")
	restoreOlderDump(d, server, name, "--schema=cartd")
}

// restoreOlderDump restores a dump without any additions over a database with all of them.
func restoreOlderDump(d database, server *pgtest.Server, name string, args ...string) {
	dump := name + ".dump"
	d.exec("INSERT INTO fragments VALUES ('', 11, 'lease')")
	run(d, server, "pg_dump", name, "--format=custom", "--file="+dump)
	d.check(d.apply(additions.Quick))
	d.exec("DELETE FROM fragments")

	run(d, server, "pg_restore", name, append(args, "--clean", "--single-transaction", dump)...)
	d.want("SELECT note FROM fragments_notes", "lease")
	d.want(versionsIn("cartd_additions"), "labels views email_hashes probes timelines") // no longer true
	d.check(d.apply(additions.Quick))
	d.wantComplete()
	d.want("SELECT count(kind) FROM carts", "0")
}
