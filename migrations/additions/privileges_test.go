package additions_test

import (
	"strings"

	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

// forEachTable runs a statement for each existing table, whose name replaces %1$I.
func (d database) forEachTable(statement string) {
	d.Helper()
	d.exec(d.text("SELECT string_agg(format($$" + statement + "$$, tablename), ';') FROM pg_tables WHERE schemaname = 'public'"))
}

const insertCounter = "INSERT INTO cartd_ledger_hold_counters VALUES (gen_random_uuid()::TEXT::BYTEA, 1)"

// wantRejected checks that a statement fails with an error that contains message.
func (d database) wantRejected(statement, message string) {
	d.Helper()
	if err := pgtest.Exec(d.url, statement); err == nil || !strings.Contains(err.Error(), message) {
		d.Errorf("%s: got %v, want %q", statement, err, message)
	}
}

func testDefaultPrivilegesAreRevoked(d database, _ *pgtest.Server, _ string) {
	d.giveTablesTo("proprietor")
	d.exec(`CREATE ROLE "locked out"; CREATE ROLE analyst; GRANT SELECT ON ALL TABLES IN SCHEMA public TO analyst;
		ALTER DEFAULT PRIVILEGES FOR ROLE cartd, proprietor GRANT ALL ON TABLES TO "locked out", analyst WITH GRANT OPTION;
		ALTER DEFAULT PRIVILEGES FOR ROLE cartd, proprietor IN SCHEMA public GRANT SELECT ON TABLES TO PUBLIC`)
	const selectGrants = `SELECT string_agg(DISTINCT concat_ws(' ', grantee, privilege_type, is_grantable), ', ')
		FROM information_schema.table_privileges WHERE table_schema = 'public' AND grantee <> 'proprietor'`
	for _, creator := range []database{d, d.as("proprietor")} {
		creator.check(creator.apply(additions.Full))
		d.want(selectGrants, "analyst SELECT NO")
		d.want("SELECT has_table_privilege('analyst', 'cartd_ledger_holds', 'SELECT')", "true")
		d.as("proprietor").exec(insertCounter)
		d.exec(dropLedgerTables + "DROP TABLE cartd_additions, cartd_probes; DROP FUNCTION cartd_rows CASCADE")
	}
}

func testRowSecurityIsCopied(d database, _ *pgtest.Server, _ string) {
	d.exec(`CREATE ROLE anon LOGIN; CREATE ROLE service LOGIN; CREATE ROLE auditor LOGIN; CREATE ROLE shopper LOGIN; CREATE ROLE clerk LOGIN;
		GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO PUBLIC;
		INSERT INTO fragments VALUES ('', 11, 'lease')`)
	d.forEachTable(`ALTER TABLE %1$I ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
		CREATE POLICY "the shop's; own" ON %1$I TO service, clerk USING (TRUE) WITH CHECK (current_user <> 'x;''y');
		CREATE POLICY reading ON %1$I FOR SELECT USING ((SELECT current_user) = 'auditor')`)
	d.exec(`CREATE POLICY own_orders ON cartd_ledger_checkouts TO shopper USING (id IS NOT NULL);
		CREATE POLICY only_open ON cartd_ledger_checkouts AS RESTRICTIVE TO clerk USING (state = 'open')`)
	d.check(d.apply(additions.Full))
	d.wantComplete()
	d.want("SELECT count(*) FROM pg_class WHERE relnamespace = 'public'::REGNAMESPACE AND relkind = 'r' AND NOT relrowsecurity", "0")
	d.want("SELECT relforcerowsecurity FROM pg_class WHERE relname = 'cartd_probes'", "true")
	d.want("SELECT relforcerowsecurity FROM pg_class WHERE relname = 'cartd_ledger_holds'", "false") // two policies were lost

	d.as("service").exec(insertCounter + "; INSERT INTO cartd_probes VALUES (1, now())")
	for role, rows := range map[string]string{"service": "1", "auditor": "1", "anon": "0", "shopper": "0", "clerk": "0"} {
		as := d.as(role)
		as.want("SELECT count(*) AS "+role+" FROM cartd_ledger_hold_counters", rows)
		if role != "service" {
			as.wantRejected(insertCounter, "row-level security")
		}
	}
	d.as("anon").want("SELECT (SELECT count(*) FROM fragments_notes) + (SELECT count(*) FROM cartd_probes)", "0")
}

// testRowSecurityOfAnotherOwner checks that the owner of the ledger sees the reservations in a table that another role made.
func testRowSecurityOfAnotherOwner(d database, _ *pgtest.Server, _ string) {
	d.giveTablesTo("lessor")
	d.exec("CREATE ROLE lessee LOGIN; GRANT CREATE ON SCHEMA public TO lessee; GRANT ALL ON ALL TABLES IN SCHEMA public TO lessee")
	d.forEachTable("ALTER TABLE %1$I ENABLE ROW LEVEL SECURITY; CREATE POLICY nodes ON %1$I TO lessee USING (TRUE)")
	lessee := d.as("lessee")
	lessee.wantError(additions.Full, additions.ErrNotPermitted)
	lessee.exec("INSERT INTO cartd_ledger_reservations VALUES ('claim', 'checkout', 0, 0)")
	d.want("SELECT relrowsecurity FROM pg_class WHERE relname = 'cartd_ledger_reservations'", "true")
	d.as("lessor").want("SELECT count(*) FROM cartd_ledger_reservations", "1")
}
