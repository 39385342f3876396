package additions_test

import (
	"errors"
	"strings"

	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

// giveTablesTo creates a role that owns all existing tables, and may create more.
func (d database) giveTablesTo(role string) {
	d.Helper()
	d.exec("CREATE ROLE " + role + " LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC; GRANT CREATE ON SCHEMA public TO " + role)
	d.exec(d.text("SELECT string_agg('ALTER TABLE ' || tablename || ' OWNER TO " + role + "', ';') FROM pg_tables WHERE schemaname = 'public'"))
}

// notOwnedBy returns a query for the tables, views and functions that belong to another role.
func notOwnedBy(role string) string {
	return `SELECT coalesce(string_agg(name, ' ' ORDER BY name), '') FROM (
		SELECT relname AS name, relnamespace AS schema, relowner AS owner FROM pg_class WHERE relkind IN ('r', 'v')
		UNION ALL SELECT proname, pronamespace, proowner FROM pg_proc) AS objects
		WHERE schema = 'public'::REGNAMESPACE AND owner <> '` + role + `'::REGROLE`
}

const dropLedgerTables = `DROP TABLE cartd_ledger_payments, cartd_ledger_reservations, cartd_ledger_attempts,
	cartd_ledger_deferred_erasures, cartd_ledger_holds, cartd_ledger_hold_counters, cartd_ledger_customer_merges, cartd_ledger_watches,
	cartd_ledger_processing,
	cartd_ledger_additions;`

func testAdditionsBelongToTheOwner(d database, server *pgtest.Server, name string) {
	d.giveTablesTo("keeper")
	d.exec(`CREATE ROLE heir LOGIN IN ROLE keeper; CREATE ROLE deputy LOGIN NOINHERIT IN ROLE keeper;
		GRANT CREATE ON SCHEMA public TO deputy; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO deputy`)
	const dropAll = dropLedgerTables + "DROP TABLE cartd_additions; DROP FUNCTION cartd_rows CASCADE;"
	wantOwned := func(creator database) {
		d.Helper()
		creator.check(creator.apply(additions.Full))
		creator.wantComplete()
		creator.want("SELECT count(*) FROM cartd_ledger_attempts", "0")
		d.want(notOwnedBy("keeper"), "")
	}

	wantOwned(d) // a superuser
	dump := name + ".dump"
	run(d, server, "pg_dump", name, "--role=keeper", "--format=custom", "--file="+dump)
	run(d, server, "pg_restore", name, "--role=keeper", "--clean", "--no-owner", "--single-transaction", dump)

	d.exec(dropAll)
	wantOwned(d.as("heir"))
	d.exec(dropLedgerTables)
	deputy := d.as("deputy")
	result := additions.Ledger.Apply(d.Context(), deputy.db, additions.Postgres, additions.Full)
	d.check(result.Essential)
	if !errors.Is(result.Optional, additions.ErrNotPermitted) {
		d.Errorf("indexing a table that was handed over: got %v", result.Optional)
	}
	d.check(d.as("keeper").apply(additions.Full))
	wantOwned(deputy)
	d.exec(dropAll + "REVOKE CREATE ON SCHEMA public FROM keeper")
	wantOwned(d)
}

func testRoleThatCannotHandOver(d database, _ *pgtest.Server, _ string) {
	d.giveTablesTo("landlord")
	d.exec(`CREATE ROLE tenant LOGIN; GRANT CREATE ON SCHEMA public TO tenant;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO tenant`)
	const paymentTables = "cartd_ledger_payments cartd_ledger_reservations"
	tenant := d.as("tenant")
	tenant.wantError(additions.Full, additions.ErrNotPermitted)
	d.want(notOwnedBy("landlord"), paymentTables)
	if additions.Ledger.ParseState(tenant.text(additions.Ledger.SelectState())).Pending() {
		d.Error("the role would try again")
	}

	d.check(d.as("landlord").apply(additions.Full))
	d.want(notOwnedBy("landlord"), paymentTables)
	tenant.wantComplete()
}

func testDeniedVersionTablesAndViews(d database, _ *pgtest.Server, _ string) {
	d.extendAsThirdRelease()
	released := d.text("SELECT string_agg(tablename, ', ') FROM pg_tables WHERE schemaname = 'public'")
	d.check(d.apply(additions.Full))
	d.exec("CREATE ROLE provisioned LOGIN; GRANT ALL ON " + released + " TO provisioned")
	d.check(d.as("provisioned").apply(additions.Full))
	d.wantComplete()
}

// testDumpOfTablePatterns restores a dump that selects cartd's tables by name. Such a dump has no functions.
func testDumpOfTablePatterns(d database, server *pgtest.Server, name string) {
	d.check(d.apply(additions.Quick))
	dump, target := name+".dump", name+"_restored"
	tables := strings.Fields("-t carts -t fragments -t goose_* -t cartd_*")
	run(d, server, "pg_dump", name, append(tables, "--format=custom", "--file="+dump)...)
	restored := connect(d.T, server.Database(d.T, target))
	run(d, server, "pg_restore", target, dump)
	restored.check(restored.apply(additions.Quick))
	restored.wantComplete()
}
