package database

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"cartd/internal/base/pg"
)

const (
	// connectionsPerNode is the size of a node's pools for carts. The demo's ledger needs none.
	connectionsPerNode = 7
	// spareConnections are left for the server's other clients, and for nodes that update the schema.
	spareConnections = 10
)

// connect returns a pool for a URL, which connects on first use. Unlike the driver alone, it applies all parameters as a
// node does.
func connect(url string) (*pg.DB, error) {
	// Check reports fsync=off, without recommending a flag that the demo does not have.
	return pg.Open(url, pg.DBOptions{FsyncElsewhere: true})
}

// withDB calls use with connections to a URL, and then closes them.
func withDB(url string, use func(*sql.DB) error) error {
	pool, err := connect(url)
	if err != nil {
		return err
	}
	defer pool.Close()

	db := pool.Source().OpenDB()
	return errors.Join(use(db), db.Close())
}

// facts are the properties of a server and a role that decide whether the demo can run.
type facts struct {
	mayCreate bool
	fsync     bool
	standby   bool
	allowed   int // max_connections without the reserved ones, or 0 behind a connection pooler
	used      int
	roleLimit int // negative if the role has none
	roleUsed  int
}

// The counts leave out the connection that asks.
const selectFacts = `SELECT
	(SELECT rolcreatedb OR rolsuper FROM pg_roles WHERE rolname = current_user),
	current_setting('fsync') = 'on',
	pg_is_in_recovery(),
	(SELECT sum(numbackends)::INT - 1 FROM pg_stat_database),
	(SELECT CASE WHEN rolsuper THEN -1 ELSE rolconnlimit END FROM pg_roles WHERE rolname = session_user),
	(SELECT count(*)::INT - 1 FROM pg_stat_activity WHERE usename = session_user)`

// Check returns an error with the cause if the server cannot hold the databases of a demo with the given number of nodes.
// It changes nothing.
func (s *Server) Check(ctx context.Context, nodes int) error {
	pool, err := connect(s.url)
	if err != nil {
		return err
	}
	defer pool.Close()

	var f facts
	err = pool.Read(ctx, func(b *pgx.Batch) {
		b.Queue(selectFacts).QueryRow(func(row pgx.Row) error {
			return row.Scan(&f.mayCreate, &f.fsync, &f.standby, &f.used, &f.roleLimit, &f.roleUsed)
		})
	})
	if err != nil {
		return fmt.Errorf("cannot log in to PostgreSQL: %w", err)
	}

	f.allowed = pool.AllowedConns()
	return f.check(s.user, nodes)
}

func (f facts) check(user string, nodes int) error {
	role := pgx.Identifier{user}.Sanitize()
	needed := nodes*connectionsPerNode + spareConnections
	tooFew := func(limit string, free int) error {
		return fmt.Errorf("%d nodes need %d connections and %d to spare, but %s leaves %d; raise it, or lower --regions or --nodes-per-region",
			nodes, nodes*connectionsPerNode, spareConnections, limit, max(free, 0))
	}

	switch {
	case f.allowed == 0:
		return errors.New("the URL leads to a connection pooler, which would not know the demo's databases; name the server itself")
	case f.standby:
		return errors.New("the server is a standby, which cannot create databases; name the primary")
	case !f.mayCreate:
		return fmt.Errorf("the role %s may not create databases; as an administrator, run: ALTER ROLE %s CREATEDB", role, role)
	case !f.fsync:
		return errors.New("the server runs with fsync=off, so it can lose saved carts; turn fsync on, or use another server")
	case f.allowed-f.used < needed:
		return tooFew("the server's max_connections", f.allowed-f.used)
	case f.roleLimit >= 0 && f.roleLimit-f.roleUsed < needed:
		return tooFew("the connection limit of the role "+role, f.roleLimit-f.roleUsed)
	}
	return nil
}
