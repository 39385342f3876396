package additions

import (
	"context"
	"database/sql"

	"cartd/migrations"
)

// ledgerBase lists the tables that the ledger's numbered migration creates.
var ledgerBase = []string{
	"cartd_ledger", "cartd_ledger_carts", "cartd_ledger_checkouts", "cartd_ledger_offers", "cartd_ledger_openings",
	"cartd_ledger_sold", "cartd_ledger_turns", "cartd_ledger_uncleared", "cartd_ledger_searches", "cartd_ledger_outbox",
	migrations.LedgerVersions,
}

// selectCartsClosed reports whether the current schema has cartd's table carts, and not a shop's of that name, with row
// security or without one of its owner's default privileges.
const selectCartsClosed = `SELECT EXISTS (SELECT 1 FROM pg_class AS carts
	WHERE oid = to_regclass('carts')
	AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = current_schema())
	AND relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('fragments'))
	AND (relrowsecurity OR EXISTS (
		SELECT grantee, privilege_type FROM pg_default_acl, aclexplode(defaclacl)
			WHERE defaclrole = carts.relowner AND defaclobjtype = 'r' AND defaclnamespace IN (0, carts.relnamespace)
		EXCEPT SELECT grantee, privilege_type FROM aclexplode(coalesce(carts.relacl, acldefault('r', carts.relowner))))))`

// NewLedgerAccess returns the access to the base tables of a ledger that is about to be created. If the operator has closed
// the carts in the same schema, as is possible before an upgrade from 0.1.0, the ledger gets their access. Otherwise it
// keeps the default privileges, on which the roles of other regions may depend.
func NewLedgerAccess(ctx context.Context, db *sql.DB) (Access, error) {
	var closed bool
	err := db.QueryRowContext(ctx, selectCartsClosed).Scan(&closed)
	if err != nil && !isUnsupported(err) {
		return nil, err
	}
	if !closed {
		return nil, nil
	}
	return accessLike(ctx, db, Carts, ledgerBase)
}
