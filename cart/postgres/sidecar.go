package postgres

import (
	"cmp"
	"context"
	"database/sql"
	"io/fs"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"cartd/internal/base/pg/pgbatch"
)

const (
	// sidecarConns is the pool size of a Sidecar, unless its URL sets pool_max_conns.
	sidecarConns = 8
	// sidecarConnectTimeout applies unless the URL sets connect_timeout. With TLS and a password, a connection takes about
	// eight round trips, and the server may be on another continent.
	sidecarConnectTimeout = 5 * time.Second
	// sidecarDialTimeout bounds the first of those round trips, so that an unreachable host is skipped quickly.
	sidecarDialTimeout = 2 * time.Second
	// transactionSlack is the time that a transaction gets for the network and the commit, on top of the statement timeout.
	transactionSlack = 2 * time.Second
)

// Sidecar gives access to tables other than those of carts, such as the checkout ledger's. It connects like a [Store]:
// to the writable server, directly or through a pooler, and never to a server that can lose commits. It is safe for
// concurrent use.
type Sidecar struct {
	opts   Options
	source *source
	hosts  int // number of hosts in the URL
	pool   *pool
	lender *lender

	reaper  *reaper
	stop    context.CancelFunc
	running sync.WaitGroup
}

// NewSidecar returns a [Sidecar], a connection pool for tables other than those of carts (such as the ledger's) in the
// database at url. It does not wait for a connection. The caller must close it.
func NewSidecar(url string, opts Options) (*Sidecar, error) {
	src, err := newSource(url, opts)
	if err != nil {
		return nil, err
	}
	config := src.config // not shared yet
	if dial := config.ConnConfig.DialFunc; config.ConnConfig.ConnectTimeout == 0 {
		config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, sidecarDialTimeout)
			defer cancel()
			return dial(ctx, network, address)
		}
	}
	opts.ConnectTimeout = cmp.Or(opts.ConnectTimeout, config.ConnConfig.ConnectTimeout, sidecarConnectTimeout)
	opts = opts.withDefaults()
	src.chooser = src.newChooser(opts) // with the longer timeout
	if !strings.Contains(url, "pool_max_conns=") {
		config.MaxConns = sidecarConns
	}
	config.MaxConnIdleTime = min(config.MaxConnIdleTime, time.Minute)
	config.MinConns, config.MinIdleConns = min(config.MinConns, config.MaxConns), 0
	// A ping costs a round trip, and the server may be far away.
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	if opts.FewRoundTrips {
		configureForSpare(config, url)
	}
	p, err := newSizedPool(src, config.Copy(), opts, forWriting, opts.checkConnection)
	if err != nil {
		return nil, err
	}
	if opts.GenericPlans {
		p.settings.names = append(p.settings.names, "plan_cache_mode")
		p.settings.values = append(p.settings.values, "force_generic_plan")
	}
	running, stop := context.WithCancel(context.Background())
	s := &Sidecar{opts: opts, source: src, hosts: len(hosts(config)), pool: p, lender: newLender(p, opts), reaper: newReaper(p, opts), stop: stop}
	s.running.Go(func() { s.reaper.run(running) })
	s.running.Go(func() { s.lender.openSpares(running) })
	if !opts.ReadOnly {
		s.running.Go(func() { src.chooser.Watch(running) })
	}
	return s, nil
}

// Close waits for running operations and closes all connections.
func (s *Sidecar) Close() {
	s.stop()
	s.running.Wait()
	s.pool.Close()
}

// MaxConns returns the size of the connection pool.
func (s *Sidecar) MaxConns() int { return int(s.source.config.MaxConns) }

// AllowedConns is like [Store.AllowedConns].
func (s *Sidecar) AllowedConns() int { return int(s.pool.allowed.Load()) }

// Migrate is like the function [Migrate], but applies the goose migrations in schema and records them in the table
// named by versions.
func (s *Sidecar) Migrate(ctx context.Context, schema fs.FS, versions string) (Migration, error) {
	return migrateSchema(ctx, s.source, s.opts, schema, versions)
}

// OpenDB returns connections of their own to the sidecar's database, for changes of its schema. The caller must close them.
func (s *Sidecar) OpenDB() *sql.DB { return s.source.openDB(s.opts) }

// Misconfigured reports whether err indicates wrong settings, so that retrying will not help.
func (*Sidecar) Misconfigured(err error) bool { return err != nil && !mayBeSetUpLater(err) }

// Transact runs the statements that queue adds to a batch as one transaction, in one round trip. It retries after a
// serialization failure or a deadlock, so queue may be called more than once.
//
// A transaction that writes must evaluate [DurableCommit]. That is left to the caller, which may need no extra statement for it.
func (s *Sidecar) Transact(ctx context.Context, level pgx.TxIsoLevel, queue func(*pgx.Batch)) error {
	waiting, cancel := context.WithTimeout(ctx, time.Duration(s.hosts)*s.opts.ConnectTimeout+s.timeout())
	defer cancel()
	err := s.transact(waiting, level, queue)
	for isConflict(err) {
		err = s.transact(waiting, level, queue)
	}
	timedOut := isClientTimeout(err) && ctx.Err() == nil
	if isUnreachable(err) || becameReadOnly(err) || timedOut {
		s.pool.Reset() // the other connections have the same problem
	}
	s.reaper.observe(err)
	return err
}

// The levels of transactions that can do without BEGIN and COMMIT.
const (
	anyLevel          pgx.TxIsoLevel = "any"
	implicitCommitted pgx.TxIsoLevel = "implicit read committed"
)

// Read is like [Sidecar.Transact] for queries that need no common snapshot, and sends no BEGIN and COMMIT.
func (s *Sidecar) Read(ctx context.Context, queue func(*pgx.Batch)) error {
	return s.Transact(ctx, anyLevel, queue)
}

// Write is like [Sidecar.Transact] at READ COMMITTED, but omits BEGIN and COMMIT if that is the session's level. The statements
// must therefore not need a transaction block, as LOCK TABLE does.
func (s *Sidecar) Write(ctx context.Context, queue func(*pgx.Batch)) error {
	return s.Transact(ctx, implicitCommitted, queue)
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
func (s *Sidecar) timeout() time.Duration { return s.opts.StatementTimeout + transactionSlack }

func (s *Sidecar) transact(ctx context.Context, level pgx.TxIsoLevel, queue func(*pgx.Batch)) error {
	conn, err := withConnection(s.pool, func() (*pgxpool.Conn, error) { return s.lender.acquire(ctx) })
	if err != nil {
		return err
	}
	defer s.lender.release(conn)
	ctx, cancel := context.WithTimeout(ctx, s.timeout())
	defer cancel()
	var b pgx.Batch
	begin := beginFor(conn.Conn(), level)
	if begin != "" {
		b.Queue(begin)
	}
	if s.pool.pooled.Load() {
		b.Queue(setForTransaction, s.pool.settings.names, s.pool.settings.values).QueryRow(s.pool.checkPooled)
	}
	queue(&b)
	if begin != "" {
		b.Queue("COMMIT")
	}
	err = s.send(ctx, conn.Conn(), &b)
	if conn.Conn().PgConn().TxStatus() == 'E' && !becameReadOnly(err) {
		_, _ = conn.Exec(ctx, "ROLLBACK") // if it fails, the pool drops the connection
	}
	return cmp.Or(explain(err), takeCanceledWait(conn.Conn().PgConn()))
}

// batchSender is the CustomData key of a connection's pgbatch.Sender.
const batchSender = "cartd: batch sender"

// send runs a batch and its callbacks. It leaves a query mode that the URL has chosen to the driver.
func (s *Sidecar) send(ctx context.Context, c *pgx.Conn, b *pgx.Batch) error {
	if !s.opts.FewRoundTrips || s.pool.configuredMode != pgx.QueryExecModeCacheStatement {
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
