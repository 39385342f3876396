package pg

import (
	"cmp"
	"context"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"cartd/internal/base/pg/pgbatch"
)

const (
	// dbConns is the pool size of a DB, unless its URL sets pool_max_conns.
	dbConns = 8
	// dbConnectTimeout applies unless the URL sets connect_timeout. With TLS and a password, a connection takes about
	// eight round trips, and the server may be on another continent.
	dbConnectTimeout = 5 * time.Second
	// dbDialTimeout bounds the first of those round trips, so that an unreachable host is skipped quickly.
	dbDialTimeout = 2 * time.Second
	// transactionSlack is the time that a transaction gets for the network and the commit, on top of the statement timeout.
	transactionSlack = 2 * time.Second
)

// DB is a pool that runs each transaction in one round trip, as the checkout ledger needs. It connects to the
// writable server, directly or through a pooler, and never to a server that can lose commits. It is safe for
// concurrent use.
type DB struct {
	opts   DBOptions
	source *Source
	hosts  int // number of hosts in the URL
	pool   *Pool
	lender *lender

	reaper  *Reaper
	stop    context.CancelFunc
	running sync.WaitGroup
}

// DBOptions configure a [DB]. The zero value selects the defaults.
type DBOptions struct {
	Options

	// GenericPlans makes the DB plan each statement once per connection. PostgreSQL would otherwise plan it for each of its
	// first five runs, and for every run with a short list.
	GenericPlans bool
	// FewRoundTrips makes the DB keep a spare connection, and prepare statements in the round trip that runs them. The Go
	// type of each argument then determines its SQL type, as int64 does BIGINT, and results must have a binary format.
	FewRoundTrips bool
}

// Open returns a [DB] for the database at url. It does not wait for a connection. The caller must close it.
func Open(url string, opts DBOptions) (*DB, error) {
	src, err := NewSource(url, opts.Options)
	if err != nil {
		return nil, err
	}
	config := src.config // not shared yet
	if dial := config.ConnConfig.DialFunc; config.ConnConfig.ConnectTimeout == 0 {
		config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, dbDialTimeout)
			defer cancel()
			return dial(ctx, network, address)
		}
	}
	opts.ConnectTimeout = cmp.Or(opts.ConnectTimeout, config.ConnConfig.ConnectTimeout, dbConnectTimeout)
	opts.Options = opts.WithDefaults()
	src.opts = opts.Options
	src.chooser = src.newChooser() // with the longer timeout
	if !strings.Contains(url, "pool_max_conns=") {
		config.MaxConns = dbConns
	}
	config.MaxConnIdleTime = min(config.MaxConnIdleTime, time.Minute)
	config.MinConns, config.MinIdleConns = min(config.MinConns, config.MaxConns), 0
	// A ping costs a round trip, and the server may be far away.
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	if opts.FewRoundTrips {
		configureForSpare(config, url)
	}
	p, err := newPool(src, config.Copy(), opts.Options, forWriting, opts.checkConnection)
	if err != nil {
		return nil, err
	}
	if opts.GenericPlans {
		p.settings.names = append(p.settings.names, "plan_cache_mode")
		p.settings.values = append(p.settings.values, "force_generic_plan")
	}
	running, stop := context.WithCancel(context.Background())
	db := &DB{opts: opts, source: src, hosts: len(hosts(config)), pool: p, lender: newLender(p, opts), reaper: NewReaper(p), stop: stop}
	db.running.Go(func() { db.reaper.Run(running) })
	db.running.Go(func() { db.lender.openSpares(running) })
	if !opts.ReadOnly {
		db.running.Go(func() { src.chooser.Watch(running) })
	}
	return db, nil
}

// Close waits for running operations and closes all connections.
func (db *DB) Close() {
	db.stop()
	db.running.Wait()
	db.pool.Close()
}

// MaxConns returns the size of the connection pool.
func (db *DB) MaxConns() int { return int(db.source.config.MaxConns) }

// AllowedConns is like [Pool.AllowedConns].
func (db *DB) AllowedConns() int { return db.pool.AllowedConns() }

// Source returns the origin of the connections.
func (db *DB) Source() *Source { return db.source }

// Transact runs the statements that queue adds to a batch as one transaction, in one round trip. It retries after a
// serialization failure or a deadlock, so queue may be called more than once.
//
// A transaction that writes must evaluate [DurableCommit]. That is left to the caller, which may need no extra statement for it.
func (db *DB) Transact(ctx context.Context, level pgx.TxIsoLevel, queue func(*pgx.Batch)) error {
	waiting, cancel := context.WithTimeout(ctx, time.Duration(db.hosts)*db.opts.ConnectTimeout+db.timeout())
	defer cancel()
	err := db.transact(waiting, level, queue)
	for IsConflict(err) {
		err = db.transact(waiting, level, queue)
	}
	timedOut := IsClientTimeout(err) && ctx.Err() == nil
	if IsUnreachable(err) || BecameReadOnly(err) || timedOut {
		db.pool.Reset() // the other connections have the same problem
	}
	db.reaper.Observe(err)
	return err
}

// The levels of transactions that can do without BEGIN and COMMIT.
const (
	anyLevel          pgx.TxIsoLevel = "any"
	implicitCommitted pgx.TxIsoLevel = "implicit read committed"
)

// Read is like [DB.Transact] for queries that need no common snapshot, and sends no BEGIN and COMMIT.
func (db *DB) Read(ctx context.Context, queue func(*pgx.Batch)) error {
	return db.Transact(ctx, anyLevel, queue)
}

// Write is like [DB.Transact] at READ COMMITTED, but omits BEGIN and COMMIT if that is the session's level. The statements
// must therefore not need a transaction block, as LOCK TABLE does.
func (db *DB) Write(ctx context.Context, queue func(*pgx.Batch)) error {
	return db.Transact(ctx, implicitCommitted, queue)
}

// beginFor returns the statement that starts a transaction on c, or "" if the batch itself is such a transaction.
func beginFor(c *pgx.Conn, level pgx.TxIsoLevel) string {
	switch level {
	case anyLevel:
		return ""
	case "":
		return "BEGIN"
	case implicitCommitted:
		if c.PgConn().CustomData()[sessionLevel] == pgx.ReadCommitted {
			return ""
		}
		level = pgx.ReadCommitted
	}
	return "BEGIN ISOLATION LEVEL " + string(level)
}

// timeout bounds a transaction on an open connection.
func (db *DB) timeout() time.Duration { return db.opts.StatementTimeout + transactionSlack }

func (db *DB) transact(ctx context.Context, level pgx.TxIsoLevel, queue func(*pgx.Batch)) error {
	conn, err := withConnection(db.pool, func() (*pgxpool.Conn, error) { return db.lender.acquire(ctx) })
	if err != nil {
		return err
	}
	defer db.lender.release(conn)
	ctx, cancel := context.WithTimeout(ctx, db.timeout())
	defer cancel()
	var b pgx.Batch
	begin := beginFor(conn.Conn(), level)
	if begin != "" {
		b.Queue(begin)
	}
	if db.pool.pooled.Load() {
		b.Queue(setForTransaction, db.pool.settings.names, db.pool.settings.values).QueryRow(db.pool.checkPooled)
	}
	queue(&b)
	if begin != "" {
		b.Queue("COMMIT")
	}
	err = db.send(ctx, conn.Conn(), &b)
	if conn.Conn().PgConn().TxStatus() == 'E' && !BecameReadOnly(err) {
		_, _ = conn.Exec(ctx, "ROLLBACK") // if it fails, the pool drops the connection
	}
	return cmp.Or(explain(err), takeCanceledWait(conn.Conn().PgConn()))
}

// batchSender is the CustomData key of a connection's pgbatch.Sender.
const batchSender = "cartd: batch sender"

// send runs a batch and its callbacks. It leaves a query mode that the URL has chosen to the driver.
func (db *DB) send(ctx context.Context, c *pgx.Conn, b *pgx.Batch) error {
	if !db.opts.FewRoundTrips || db.pool.configuredMode != pgx.QueryExecModeCacheStatement {
		return c.SendBatch(ctx, b).Close()
	}
	data := c.PgConn().CustomData()
	sender, ok := data[batchSender].(*pgbatch.Sender)
	if !ok {
		sender = pgbatch.NewSender(c)
		data[batchSender] = sender
	}
	return sender.Send(ctx, b)
}
