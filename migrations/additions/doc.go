// Package additions extends the base schemas of the carts in PostgreSQL, and of the ledger in PostgreSQL and SQLite. On
// PostgreSQL, [MigrateNumbered] first creates these schemas.
//
// A release rejects a database with a newer numbered migration, which would prevent a rollback. Everything newer is therefore an
// addition, which the previous release ignores: an SQL file in this directory.
//
// Any addition may be missing, because the role may not make it or a dump predates it, so the code that uses one must work
// without it.
//
// # The files
//
// A file is named NNN_name.sql, and is never changed once it is released. It contains comment lines and these statements:
//
//	CREATE TABLE IF NOT EXISTS name (…)               with one column on each line
//	ALTER TABLE name ADD COLUMN IF NOT EXISTS name …
//	CREATE INDEX IF NOT EXISTS name ON table …
//	CREATE OR REPLACE VIEW name …
//	CREATE OR REPLACE FUNCTION name …                 for the file's views; @schema stands for the schema's name
//
// The map features names what each file is for.
//
// The SQL is PostgreSQL's. For SQLite, BYTEA becomes BLOB and TIMESTAMPTZ becomes TEXT. An older release must be able to
// drop its tables and change their rows, so a file has no foreign keys or triggers, and no view that names such a table.
//
// # The version table
//
// Each schema has a table that lists the additions that are in place. The table can be wrong: restoring an older dump
// replaces the base tables and leaves this one, and an operator can drop an index. The system catalog therefore
// decides what is missing, and [Schema.Apply] corrects the table. It leaves the rows of a later release's additions alone.
// On a logical subscriber, the rows come from the publisher instead.
//
// # Live databases
//
// Each addition is one short transaction, in which new tables and views also get the owner, the privileges and the row
// security of the base tables. A lock that writers would queue behind times out after 100 ms. An index of a large table
// is built afterward, concurrently. Nothing outlasts a transaction in the session, so a connection pooler does no harm.
package additions
