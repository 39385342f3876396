package additions_test

import (
	"testing"

	pgledger "cartd/cart/checkout/postgres"
	"cartd/cart/postgres"
	"cartd/internal/base/pg"
	"cartd/internal/testutil/pgtest"
)

func (d database) migrateCarts() {
	d.Helper()
	_, err := postgres.Migrate(d.Context(), d.url, pg.Options{})
	d.check(err)
}

func (d database) migrateLedger() {
	d.Helper()
	_, err := pgledger.Migrate(d.Context(), d.url, pgledger.Options{})
	d.check(err)
}

// everyLedgerTable returns a query that yields "true" if the condition holds for each of the ledger's tables.
func everyLedgerTable(condition string) string {
	return "SELECT bool_and(" + condition + ") FROM pg_class WHERE relkind = 'r' AND relname ~ '^cartd_ledger'"
}

// TestNewLedger checks who may use a ledger that is created beside existing tables.
func TestNewLedger(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	if err := pgtest.Exec(server.URL, "CREATE ROLE guest LOGIN; CREATE ROLE node LOGIN; CREATE ROLE region LOGIN; CREATE ROLE seller LOGIN"); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]func(database){
		"revoked":      testLedgerBesideRevokedCarts,
		"row_security": testLedgerBesideRowSecurity,
		"forced":       testLedgerOfAnotherOwnerBesideForcedRowSecurity,
		"first":        testLedgerOfFirstInstallation,
		"shop":         testLedgerBesideTheShopsCarts,
		"trigger":      testPoliciesFromEventTrigger,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(connect(t, server.Database(t, name)))
		})
	}
}

func testLedgerBesideRevokedCarts(d database) {
	d.exec("ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO guest, PUBLIC")
	d.migrateCarts()
	d.exec(`REVOKE ALL ON ALL TABLES IN SCHEMA public FROM guest, PUBLIC;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO node`)
	d.migrateLedger()
	d.want(everyLedgerTable("NOT has_table_privilege('guest', oid, 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE')"), "true")
	d.want(everyLedgerTable("has_table_privilege('node', oid, 'DELETE')"), "true")

	d.exec("GRANT SELECT ON cartd_ledger TO region")
	d.migrateLedger() // must leave an existing ledger alone
	d.as("region").want("SELECT count(*) FROM cartd_ledger", "1")
}

func testLedgerBesideRowSecurity(d database) {
	d.exec("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO guest, node")
	d.migrateCarts()
	d.forEachTable("ALTER TABLE %1$I ENABLE ROW LEVEL SECURITY; CREATE POLICY nodes ON %1$I TO node USING (TRUE)")
	d.migrateLedger()
	d.want(everyLedgerTable("relrowsecurity"), "true")
	d.as("guest").want("SELECT count(*) FROM cartd_ledger", "0")
	node := d.as("node")
	node.migrateLedger()
	node.want("SELECT count(*) FROM cartd_ledger", "1")
	node.exec(insertCounter)
}

func testLedgerOfAnotherOwnerBesideForcedRowSecurity(d database) {
	d.migrateCarts()
	d.exec(`ALTER TABLE carts ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
		GRANT CREATE ON SCHEMA public TO seller; GRANT ALL ON goose_lock TO seller`)
	seller := d.as("seller")
	seller.migrateLedger()
	d.want(everyLedgerTable("relrowsecurity"), "true")
	seller.want("SELECT count(*) FROM cartd_ledger", "1")
	seller.exec(insertCounter)
}

// testLedgerOfFirstInstallation gives the ledger another owner than the carts, with other default privileges.
func testLedgerOfFirstInstallation(d database) {
	d.exec(`GRANT CREATE ON SCHEMA public TO seller; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO node, seller;
		ALTER DEFAULT PRIVILEGES FOR ROLE seller GRANT ALL ON TABLES TO region`)
	d.migrateCarts()
	d.as("seller").migrateLedger()
	d.want(everyLedgerTable("has_table_privilege('region', oid, 'INSERT') AND NOT has_table_privilege('node', oid, 'SELECT')"), "true")
}

func testLedgerBesideTheShopsCarts(d database) {
	d.exec(`CREATE TABLE carts (id INTEGER); ALTER TABLE carts ENABLE ROW LEVEL SECURITY;
		ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO region`)
	d.migrateLedger()
	d.want(everyLedgerTable("has_table_privilege('region', oid, 'INSERT') AND NOT relrowsecurity"), "true")
}

// testPoliciesFromEventTrigger uses a database that gives each new table row security and a policy by itself.
func testPoliciesFromEventTrigger(d database) {
	d.exec(`ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO node;
		CREATE FUNCTION secure() RETURNS event_trigger LANGUAGE plpgsql AS $$ DECLARE name TEXT; BEGIN
			FOR name IN SELECT DISTINCT object_identity FROM pg_event_trigger_ddl_commands() WHERE object_type = 'table' LOOP
				EXECUTE format('ALTER TABLE %1$s ENABLE ROW LEVEL SECURITY; CREATE POLICY nodes ON %1$s TO node USING (TRUE)', name);
			END LOOP; END $$;
		CREATE EVENT TRIGGER secure ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION secure()`)
	d.migrateCarts()
	d.migrateLedger()
	d.wantComplete()
	d.as("node").exec(insertCounter)
}
