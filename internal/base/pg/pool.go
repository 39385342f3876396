package pg

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Pool is a pool of connections to a server, or to a connection pooler in front of it. A pooler may run each
// transaction in a different server session and share that session with other clients. Behind a pooler, settings are
// therefore applied per transaction, and no named prepared statements are used.
type Pool struct {
	*pgxpool.Pool
	source         *Source
	drainer        *drainer
	use            purpose
	primary        bool // standbys are rejected
	settings       settings
	configuredMode pgx.QueryExecMode // from the URL, or the driver's default
	pooled         atomic.Bool       // the latest connection goes through a pooler
	started        atomic.Int64      // start time of the server behind the pooler, in Unix microseconds
	allowed        atomic.Int64      // see session.allowedConns
	lastReadOnly   atomic.Pointer[readOnlyError]
	canceledWaits  canceledWaits
}

// NewWriters returns a pool of at most conns connections to a server that accepts writes and cannot lose commits. Its
// statements are durable.
func (s *Source) NewWriters(conns int) (*Pool, error) {
	return newPool(s, s.configFor(conns), s.opts, forWriting, s.opts.checkConnection)
}

// NewReaders returns a pool of at most conns connections to the primary, even if that is read-only. A connection is used
// only if check returns nil.
func (s *Source) NewReaders(conns int, check func(context.Context, *pgx.Conn) error) (*Pool, error) {
	return newPool(s, s.configFor(conns), s.opts, forReading, check)
}

// configFor returns the configuration of a pool that opens at most conns connections, on demand.
func (s *Source) configFor(conns int) *pgxpool.Config {
	config := s.config.Copy()
	config.MaxConns, config.MinConns, config.MinIdleConns = int32(conns), 0, 0
	return config
}

// newPool takes the pool's size from config, a copy of src's that it modifies. A connection is used only if check returns nil.
func newPool(
	src *Source, config *pgxpool.Config, opts Options, use purpose, check func(context.Context, *pgx.Conn) error,
) (*Pool, error) {
	config.PingTimeout = opts.ConnectTimeout
	c := config.ConnConfig
	c.ConnectTimeout = opts.ConnectTimeout
	c.Tracer = opts.Tracer
	setDefault(c.RuntimeParams, "application_name", "cartd")
	p := &Pool{
		source:         src,
		drainer:        newDrainer(),
		use:            use,
		primary:        opts.chooseServer(c, use),
		settings:       opts.settings(c, opts.StatementTimeout),
		configuredMode: c.DefaultQueryExecMode,
	}
	// A plan that was cached while a table was short would otherwise keep scanning it, until the table is next analyzed.
	// A scan that has no alternative then looks expensive enough to be compiled, which takes far longer.
	p.settings.names = append(p.settings.names, "enable_seqscan", "jit")
	p.settings.values = append(p.settings.values, "off", "off")
	c.OnNotice = p.canceledWaits.onNotice
	config.BeforeConnect = func(ctx context.Context, c *pgx.ConnConfig) error {
		if r := p.lastReadOnly.Load(); r != nil && time.Since(r.at) < ReadOnlyRetryDelay {
			return r
		}
		c.DefaultQueryExecMode = p.mode(p.pooled.Load())
		src.renew(c)
		if opts.onlyServer != "" {
			restrictTo(&c.Config, opts.onlyServer)
		}
		src.steer(ctx, c)
		if opts.onlyServer == "" { // a standby that may be read does not show that the primary's address is right
			src.trackReach(c)
		}
		return nil
	}
	config.AfterConnect = func(ctx context.Context, c *pgx.Conn) error {
		ctx, cancel := context.WithTimeout(ctx, opts.StatementTimeout)
		defer cancel()
		begin := p.begin
		if opts.onlyServer != "" {
			begin = p.beginOnStandby
		}
		if err := opts.tryKeepAlives(c, func(keepAlives settings) error { return begin(ctx, c, keepAlives) }); err != nil {
			return err
		}
		if err := src.accept(ctx, c); err != nil {
			return err
		}
		return check(ctx, c)
	}
	config.PrepareConn = src.keepConn
	config.BeforeClose = p.drainer.drain
	var err error
	p.Pool, err = pgxpool.NewWithConfig(context.Background(), config) // does not connect yet
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Close closes all connections, and waits for those that are in use.
func (p *Pool) Close() {
	p.drainer.stop()
	p.Pool.Close()
}

// AllowedConns returns the server's max_connections, less the reserved ones. It returns 0 before the first connection and
// behind a pooler. It does not query the database.
func (p *Pool) AllowedConns() int { return int(p.allowed.Load()) }

// mode returns the query execution mode. Behind a pooler, it avoids named prepared statements.
func (p *Pool) mode(pooled bool) pgx.QueryExecMode {
	if pooled && p.configuredMode == pgx.QueryExecModeCacheStatement {
		return pgx.QueryExecModeCacheDescribe
	}
	return p.configuredMode
}

// begin applies the settings to a new connection and detects a pooler. It returns errPoolerChanged if the connection
// was configured for the wrong case and must be reopened.
func (p *Pool) begin(ctx context.Context, c *pgx.Conn, keepAlives settings) error {
	s, err := p.settings.begin(ctx, c, keepAlives)
	if err != nil {
		return err
	}
	p.allowed.Store(s.allowedConns)
	c.PgConn().CustomData()[sessionLevel] = s.level
	if p.pooled.Swap(!s.direct) == s.direct || c.Config().DefaultQueryExecMode != p.mode(!s.direct) {
		return errPoolerChanged{}
	}
	return nil
}

// errPoolerChanged means that a new connection goes through a pooler although the previous one was direct, or vice
// versa.
type errPoolerChanged struct{}

func (errPoolerChanged) Error() string {
	return "a connection pooler was added or removed in front of the database"
}

// SafeToRetry reports to the driver that no statement was sent.
func (errPoolerChanged) SafeToRetry() bool { return true }

// withConnection calls f, which may open a connection, and retries once after errPoolerChanged. If the server is
// read-only, it records that, so that the pool does not reconnect for ReadOnlyRetryDelay.
func withConnection[T any](p *Pool, f func() (T, error)) (T, error) {
	result, err := f()
	if errors.As(err, new(errPoolerChanged)) {
		result, err = f()
	}
	if err == nil {
		return result, nil
	}
	if errors.Is(err, ErrReadOnly) && !errors.As(err, new(*readOnlyError)) {
		p.lastReadOnly.Store(&readOnlyError{err, time.Now()})
	}
	return result, p.source.Explain(err)
}

// Query runs a statement in its own transaction. In a pool for writing, the statement's writes are durable once all rows have
// been read without an error.
func (p *Pool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return p.queryFor(ctx, p.use, sql, args...)
}

// QueryDurably is like Query, but makes the statement's writes durable even in a pool of readers.
func (p *Pool) QueryDurably(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return p.queryFor(ctx, forWriting, sql, args...)
}

// queryFor is like Query, but takes the statement's purpose instead of assuming the pool's. It adds [DurableCommit] to a
// write that chooses no level itself.
func (p *Pool) queryFor(ctx context.Context, use purpose, sql string, args ...any) (pgx.Rows, error) {
	makeDurable := use == forWriting && !choosesCommitLevel(sql)
	return withConnection(p, func() (pgx.Rows, error) {
		pooled := p.pooled.Load()
		if !pooled && !makeDurable {
			return p.Pool.Query(ctx, sql, args...)
		}

		// Send the settings and the statement as one batch, which is one transaction and one round trip.
		var b pgx.Batch
		if pooled {
			b.Queue(setForTransaction, p.settings.names, p.settings.values)
		}
		if makeDurable {
			b.Queue(SelectDurableCommit)
		}
		b.Queue(sql, args...)
		results := p.SendBatch(ctx, &b)

		var err error
		if pooled {
			err = p.checkPooled(results.QueryRow())
		}
		if err == nil && makeDurable {
			_, err = results.Exec()
		}
		var rows pgx.Rows
		if err == nil {
			rows, err = results.Query()
		}
		if err != nil {
			_ = results.Close() // returns the same error
			return nil, err
		}
		return &batchRows{Rows: rows, results: results}, nil
	})
}

// checkPooled scans the result of setForTransaction. It rejects a standby, and resets the pool if the pooler has
// switched servers.
func (p *Pool) checkPooled(row pgx.Row) error {
	var standby bool
	var started time.Time
	if err := row.Scan(&standby, &started, nil); err != nil {
		return err
	}
	if standby && p.primary {
		return errPooledStandby
	}
	if before := p.started.Swap(started.UnixMicro()); before != 0 && before != started.UnixMicro() {
		p.Reset() // new connections check the new server's settings
	}
	return nil
}

// ScanOnlyRow scans the only row of a query. Unlike QueryRow, it notices a pooler that leads to a standby.
func (p *Pool) ScanOnlyRow(ctx context.Context, into []any, query string, args ...any) error {
	rows, err := p.Query(ctx, query, args...)
	if err != nil {
		return err
	}
	_, err = pgx.ForEachRow(rows, into, func() error { return nil })
	return err
}

// Exec runs a statement in its own transaction.
func (p *Pool) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	rows, err := p.Query(ctx, sql, args...)
	if err != nil {
		return pgconn.CommandTag{}, err
	}
	rows.Close()
	return rows.CommandTag(), rows.Err()
}

// Begin starts a multi-statement transaction, which the server ends if this node stalls.
func (p *Pool) Begin(ctx context.Context) (pgx.Tx, error) {
	return withConnection(p, func() (pgx.Tx, error) {
		tx, err := p.BeginTx(ctx, limitedTx)
		if err != nil || !p.pooled.Load() {
			return tx, err
		}
		if _, err := tx.Exec(ctx, setForTransaction, p.settings.names, p.settings.values); err != nil {
			_ = tx.Rollback(ctx)
			return nil, err
		}
		return tx, nil
	})
}

// batchRows wraps the rows of a batch's last statement. Closing it also closes the batch.
type batchRows struct {
	pgx.Rows
	results pgx.BatchResults
	err     error // from closing the batch; if set, the transaction did not commit
}

func (r *batchRows) Next() bool {
	if r.Rows.Next() {
		return true
	}
	r.Close()
	return false
}

func (r *batchRows) Close() {
	r.Rows.Close()
	r.err = r.results.Close()
}

func (r *batchRows) Err() error {
	if err := r.Rows.Err(); err != nil {
		return err
	}
	return r.err
}

// RetryIfBroken calls run. If the connection is broken, it resets the pool and calls run once more.
func (p *Pool) RetryIfBroken(ctx context.Context, run func(context.Context) error) error {
	err := run(ctx)
	if err != nil && IsBrokenConn(err) { // a server restart breaks all pooled connections
		p.Reset()
		err = run(ctx)
	}
	return err
}
