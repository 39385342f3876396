// Package migrations embeds the database schemas as goose migrations, with one directory per database. Older releases
// reject a newer migration, so the schemas grow by the files in the directory additions instead.
package migrations

import "embed"

// SQLite holds the schema of package cart/sqlite, in the directory sqlite.
//
//go:embed sqlite/*.sql
var SQLite embed.FS

// Postgres holds the schema of package cart/postgres, in the directory postgres, and its additions in additions/carts.
//
//go:embed postgres/*.sql additions/carts
var Postgres embed.FS

// Ledger holds the schemas of the checkout ledger, in the directories ledger/sqlite and ledger/postgres, and the
// additions to both in additions/ledger.
//
//go:embed ledger additions/ledger
var Ledger embed.FS

// LedgerVersions is the name of the ledger's goose version table. It is separate from that of the carts, which may be
// in the same database.
const LedgerVersions = "cartd_ledger_db_version"
