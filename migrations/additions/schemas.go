package additions

import (
	"io/fs"

	"cartd/migrations"
)

// Schema is a base schema with its additions.
type Schema struct {
	Additions []Addition // in the order of their versions, which start at 1

	// base lists the base tables.
	base []string
	// model is the base table whose owner may extend the schema. New tables get its owner, its privileges and its
	// PostgreSQL schema.
	model string
	// mutex is a small base table. Processes take turns by locking its rows, because IF NOT EXISTS does not wait for a
	// concurrent creation, and CockroachDB ignores advisory locks.
	mutex string
	// lastIndex is the base index that pg_restore drops first and creates last, because it goes by their names. While the
	// index is missing, a restore may be running, which would fail on anything that already exists.
	lastIndex string
	// versions is the name of the version table.
	versions string
	// anyOwner names the addition that a role makes even if it cannot hand the tables over, as 0.11.0 does.
	anyOwner string

	versionTable Addition // creates the version table
	selectState  string
}

var (
	// Carts is the schema of package cart/postgres.
	Carts = mustLoad(migrations.Postgres, "additions/carts", Schema{
		base:      []string{"carts", "fragments", "goose_db_version"},
		model:     "carts",
		mutex:     "goose_db_version",
		lastIndex: "carts_expiry",
		versions:  "cartd_additions",
	})
	// Ledger is the schema of the checkout ledger.
	Ledger = mustLoad(migrations.Ledger, "additions/ledger", Schema{
		base:      ledgerBase,
		model:     "cartd_ledger_checkouts",
		mutex:     "cartd_ledger",
		lastIndex: "cartd_ledger_turns_age",
		versions:  "cartd_ledger_additions",
		anyOwner:  "payments",
	})

	// Labels is the addition without which carts cannot be listed.
	Labels = Carts.Additions[0]
	// EmailHashes is the addition without which a search by email reads all carts.
	EmailHashes = Carts.Additions[2]
	// Payments is the addition without which no payment attempt can start.
	Payments = Ledger.Additions[1]
	// Watches is the addition without which no payment can start through the shop's payment endpoint.
	Watches = Ledger.Additions[9]
)

// mustLoad completes s with the additions in dir. It panics if one is invalid, because they are embedded in the program.
func mustLoad(files fs.FS, dir string, s Schema) *Schema {
	var err error
	s.Additions, err = readAll(files, dir)
	if err != nil {
		panic(err)
	}
	s.versionTable = versionTable(s.versions)
	s.selectState = selectPostgresState(&s)
	return &s
}
