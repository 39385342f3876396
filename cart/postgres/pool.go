package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// pool is a pool of connections to a server, or to a connection pooler in front of it. A pooler may run each
// transaction in a different server session and share that session with other clients. Behind a pooler, settings are
// therefore applied per transaction, and no named prepared statements are used.
type pool struct {
	*pgxpool.Pool
	source         *source
	drainer        *drainer
	use            purpose
	primary        bool // standbys are rejected
	settings       settings
	configuredMode pgx.QueryExecMode // from the URL, or the driver's default
	pooled         atomic.Bool       // the latest connection goes through a pooler
	started        atomic.Int64      // start time of the server behind the pooler, in Unix microseconds
	allowed        atomic.Int64      // see session.allowedConns
	lastReadOnly   atomic.Pointer[readOnlyError]

	synchronous   atomic.Bool // commits wait for a standby, as last observed
	canceledWaits canceledWaits
}

// newPool returns a pool of at most conns connections, which are opened on demand. A connection is used only if check
// returns nil.
func newPool(src *source, opts Options, conns int, use purpose, check func(context.Context, *pgx.Conn) error) (*pool, error) {
	config := src.config.Copy()
	config.MaxConns, config.MinConns, config.MinIdleConns = int32(conns), 0, 0
	return newSizedPool(src, config, opts, use, check)
}

// newSizedPool is like newPool, but takes the size from config, a copy of src's that it modifies.
func newSizedPool(
	src *source, config *pgxpool.Config, opts Options, use purpose, check func(context.Context, *pgx.Conn) error,
) (*pool, error) {
	config.PingTimeout = opts.ConnectTimeout
	c := config.ConnConfig
	c.ConnectTimeout = opts.ConnectTimeout
	c.Tracer = opts.Tracer
	setDefault(c.RuntimeParams, "application_name", "cartd")
	p := &pool{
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
		if r := p.lastReadOnly.Load(); r != nil && time.Since(r.at) < readOnlyRetryDelay {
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
func (p *pool) Close() {
	p.drainer.stop()
	p.Pool.Close()
}

// mode returns the query execution mode. Behind a pooler, it avoids named prepared statements.
func (p *pool) mode(pooled bool) pgx.QueryExecMode {
	if pooled && p.configuredMode == pgx.QueryExecModeCacheStatement {
		return pgx.QueryExecModeCacheDescribe
	}
	return p.configuredMode
}

// begin applies the settings to a new connection and detects a pooler. It returns errPoolerChanged if the connection
// was configured for the wrong case and must be reopened.
func (p *pool) begin(ctx context.Context, c *pgx.Conn, keepAlives settings) error {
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
// read-only, it records that, so that the pool does not reconnect for readOnlyRetryDelay.
func withConnection[T any](p *pool, f func() (T, error)) (T, error) {
	result, err := f()
	if errors.As(err, new(errPoolerChanged)) {
		result, err = f()
	}
	if err == nil {
		return result, nil
	}
	if errors.Is(err, errReadOnly) && !errors.As(err, new(*readOnlyError)) {
		p.lastReadOnly.Store(&readOnlyError{err, time.Now()})
	}
	return result, p.source.explain(explain(err))
}

// Query runs a statement in its own transaction. In a pool for writing, the statement's writes are durable once all rows have
// been read without an error.
func (p *pool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return p.queryFor(ctx, p.use, sql, args...)
}

// queryFor is like Query, but takes the statement's purpose instead of assuming the pool's. It adds [DurableCommit] to a
// write that chooses no level itself.
func (p *pool) queryFor(ctx context.Context, use purpose, sql string, args ...any) (pgx.Rows, error) {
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
			b.Queue(selectDurableCommit)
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
func (p *pool) checkPooled(row pgx.Row) error {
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

// scanOnlyRow scans the only row of a query. Unlike QueryRow, it notices a pooler that leads to a standby.
func (p *pool) scanOnlyRow(ctx context.Context, into []any, query string, args ...any) error {
	rows, err := p.Query(ctx, query, args...)
	if err != nil {
		return err
	}
	_, err = pgx.ForEachRow(rows, into, func() error { return nil })
	return err
}

// Exec runs a statement in its own transaction.
func (p *pool) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	rows, err := p.Query(ctx, sql, args...)
	if err != nil {
		return pgconn.CommandTag{}, err
	}
	rows.Close()
	return rows.CommandTag(), rows.Err()
}

// Begin starts a multi-statement transaction, which the server ends if this node stalls.
func (p *pool) Begin(ctx context.Context) (pgx.Tx, error) {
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

// settings holds the names and values of the server parameters that a store's statements run with.
type settings struct{ names, values []string }

// settings returns the server parameters for a store's statements. It removes the statement timeout from c's startup
// parameters, because poolers reject most startup parameters.
func (o Options) settings(c *pgx.ConnConfig, statementLimit time.Duration) settings {
	const timeout = "statement_timeout"
	// The server should time out before the client does, because that keeps the connection usable.
	setDefault(c.RuntimeParams, timeout, strconv.FormatInt(statementLimit.Milliseconds(), 10))
	s := settings{[]string{timeout}, []string{c.RuntimeParams[timeout]}}
	delete(c.RuntimeParams, timeout)
	s.names = append(s.names, "client_min_messages")
	s.values = append(s.values, "warning") // canceledWaits needs warnings
	if o.ReadOnly {
		// The first setting applies to later transactions, the second to the current one.
		s.names = append(s.names, "default_transaction_read_only", "transaction_read_only")
		s.values = append(s.values, "on", "on")
	}
	return s
}

// setForTransaction applies the settings to the current transaction. It also identifies the server, because a pooler
// may switch servers at any time.
const setForTransaction = `SELECT pg_is_in_recovery(), pg_postmaster_start_time(), count(set_config(name, setting, true))
	FROM unnest($1::TEXT[], $2::TEXT[]) AS s (name, setting) WHERE current_setting(name, true) IS NOT NULL`

// errPooledStandby imitates the error that a standby returns for a write.
var errPooledStandby = &pgconn.PgError{Severity: "ERROR", Code: "25006", Message: "the connection pooler routes to a standby"}

// setForSession applies the settings to the session, if the backend's process id is the one that the client was given.
// A pooler makes up that id, so the statement does nothing behind one. It skips the settings that a server which
// only resembles PostgreSQL may lack. Each row has the number of connections that the server allows, and the
// default isolation level. Setting that level to itself keeps a reload of the server's configuration from changing it.
const setForSession = `SELECT set_config(name, setting, false), greatest(0, current_setting('max_connections', true)::BIGINT
		- coalesce(current_setting('superuser_reserved_connections', true)::BIGINT, 0)
		- coalesce(current_setting('reserved_connections', true)::BIGINT, 0)),
		set_config('default_transaction_isolation', current_setting('default_transaction_isolation'), false)
	FROM unnest($1::TEXT[], $2::TEXT[]) AS s (name, setting)
	WHERE pg_backend_pid()::BIGINT = $3 AND current_setting(name, true) IS NOT NULL`

// session describes a new connection.
type session struct {
	direct       bool           // it does not go through a pooler
	allowedConns int64          // the server's max_connections, less the reserved ones; 0 if unknown, as behind a pooler
	level        pgx.TxIsoLevel // of transactions that name none; empty if unknown, as behind a pooler
}

// sessionLevel is the CustomData key of a connection's session.level.
const sessionLevel = "cartd: isolation level"

// begin applies the settings and keepAlives, which may be empty, to the session of a new connection.
func (s settings) begin(ctx context.Context, c *pgx.Conn, keepAlives settings) (found session, _ error) {
	query := setForSession
	args := []any{pgx.QueryExecModeExec, s.names, s.values, int64(c.PgConn().PID())}
	if len(keepAlives.names) > 0 {
		query += setKeepAlives
		args = append(args, keepAlives.names, keepAlives.values)
	}

	rows, err := c.Query(ctx, query, args...)
	if err != nil {
		return found, err
	}
	_, err = pgx.ForEachRow(rows, []any{nil, &found.allowedConns, &found.level}, func() error {
		found.direct = true
		return nil
	})
	return found, err
}

// explain adds a remedy to errors that a missing password or an unsupported pooler configuration causes. It also formats
// the connection errors of multiple servers as one line.
func explain(err error) error {
	attempt, connecting := errors.AsType[*pgconn.ConnectError](err)
	if connecting {
		err = oneLine{err}
	}
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return err
	}
	if connecting && e.Code == "28P01" && attempt.Config.Password == "" {
		return fmt.Errorf("%w: found no password in the URL, PGPASSWORD or a readable password file", err)
	}
	if strings.Contains(e.Message, "statement pooling") {
		return fmt.Errorf("%w: set pool_mode of the connection pooler to transaction or session", err)
	}
	if name, ok := strings.CutPrefix(e.Message, "unsupported startup parameter: "); ok {
		return fmt.Errorf("%w: behind a connection pooler, remove it from the URL and use ALTER ROLE … SET %s instead", err, name)
	}
	return err
}

type oneLine struct{ error }

var lineJoiner = strings.NewReplacer(":\n\t", ": ", "\n\t", "; ", "\n", "; ", "ValidateConnect failed: ", "")

// Error joins the driver's lines into one. It omits a refused TLS attempt if the same server was tried again, because
// by default the driver tries each server with TLS and then without.
func (e oneLine) Error() string {
	lines := slices.Compact(strings.Split(e.error.Error(), "\n"))
	var kept []string
	for i, line := range lines {
		server, noTLS := strings.CutSuffix(line, "tls error: server refused TLS connection")
		if !noTLS || !slices.ContainsFunc(lines[i+1:], func(later string) bool { return strings.HasPrefix(later, server) }) {
			kept = append(kept, line)
		}
	}
	return lineJoiner.Replace(strings.Join(kept, "\n"))
}

func (e oneLine) Unwrap() error { return e.error }
