// Package migrations holds the schemas of the stores, one folder per database, as goose migrations.
package migrations

import "embed"

// SQLite is the schema of package cart/sqlite, in the folder sqlite.
//
//go:embed sqlite/*.sql
var SQLite embed.FS

// Postgres is the schema of package cart/postgres, in the folder postgres.
//
//go:embed postgres/*.sql
var Postgres embed.FS

// Ledger is the schemas of the checkout ledger, in the folders ledger/sqlite and ledger/postgres.
//
//go:embed ledger
var Ledger embed.FS

// LedgerVersions is the table that counts the ledger's migrations, apart from those of carts in the same database.
const LedgerVersions = "cartd_ledger_db_version"
