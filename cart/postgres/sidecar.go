package postgres

import (
	"cmp"
	"context"
	"io/fs"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	// sidecarConns is how many connections a Sidecar has at most, unless its URL sets pool_max_conns.
	sidecarConns = 8
	// sidecarConnectTimeout applies unless the URL sets connect_timeout. With TLS and a password, a connection takes about
	// eight round trips, and the server may be on another continent.
	sidecarConnectTimeout = 5 * time.Second
	// sidecarDialTimeout bounds the first of those round trips, so that an unreachable host is skipped quickly.
	sidecarDialTimeout = 2 * time.Second
	// transactionSlack is the time that a transaction gets for the network and the commit, on top of the statement timeout.
	transactionSlack = 2 * time.Second
)

// Sidecar reaches other tables than those of carts, such as the checkout ledger's, the way a Store does: at the server that takes
// writes, through a pooler or not, and never at one that may lose commits. Its methods may be called from any goroutine.
type Sidecar struct {
	opts   Options
	config *pgxpool.Config
	pool   *pool
}

// NewSidecar does not wait for a connection. The caller closes it.
func NewSidecar(url string, opts Options) (*Sidecar, error) {
	config, err := parseURL(url)
	if err != nil {
		return nil, err
	}
	if config.ConnConfig.ConnectTimeout == 0 {
		config.ConnConfig.DialFunc = (&net.Dialer{Timeout: sidecarDialTimeout}).DialContext
	}
	opts.ConnectTimeout = cmp.Or(opts.ConnectTimeout, config.ConnConfig.ConnectTimeout, sidecarConnectTimeout)
	opts = opts.withDefaults()
	warnOfExposure(&config.ConnConfig.Config, opts.Logger)
	if !strings.Contains(url, "pool_max_conns=") {
		config.MaxConns = sidecarConns
	}
	config.MaxConnIdleTime = min(config.MaxConnIdleTime, time.Minute)
	config.MinConns, config.MinIdleConns = min(config.MinConns, config.MaxConns), 0
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false } // the server may be an ocean away
	p, err := newSizedPool(config.Copy(), opts, true, opts.checkConnection)
	if err != nil {
		return nil, err
	}
	return &Sidecar{opts, config, p}, nil
}

// Close waits for what is under way and closes all connections.
func (s *Sidecar) Close() { s.pool.Close() }

// MaxConns returns the size of the connection pool.
func (s *Sidecar) MaxConns() int { return int(s.config.MaxConns) }

// Migrate is like the function [Migrate], for goose migrations that are counted in the table versions.
func (s *Sidecar) Migrate(ctx context.Context, schema fs.FS, versions string) (Migration, error) {
	return migrateSchema(ctx, s.config, s.opts, schema, versions)
}

// Misconfigured reports whether an error calls for other settings, where another would call for patience.
func (*Sidecar) Misconfigured(err error) bool { return err != nil && !mayBeSetUpLater(err) }

// Transact runs the statements that queue adds to a batch as one transaction, in one round trip. It begins anew where
// the server ends that in favour of another one.
func (s *Sidecar) Transact(ctx context.Context, level pgx.TxIsoLevel, queue func(*pgx.Batch)) error {
	waiting, cancel := context.WithTimeout(ctx, time.Duration(len(hosts(s.config)))*s.opts.ConnectTimeout+s.timeout())
	defer cancel()
	err := s.transact(waiting, level, queue)
	for isConflict(err) {
		err = s.transact(waiting, level, queue)
	}
	if isUnreachable(err) || becameReadOnly(err) || isClientTimeout(err) && ctx.Err() == nil {
		s.pool.Reset() // the other connections are no better
	}
	return err
}

// timeout bounds a transaction on an open connection.
func (s *Sidecar) timeout() time.Duration { return s.opts.StatementTimeout + transactionSlack }

func (s *Sidecar) transact(ctx context.Context, level pgx.TxIsoLevel, queue func(*pgx.Batch)) error {
	conn, err := withConnection(s.pool, func() (*pgxpool.Conn, error) { return s.pool.Acquire(ctx) })
	if err != nil {
		return err
	}
	defer conn.Release()
	ctx, cancel := context.WithTimeout(ctx, s.timeout())
	defer cancel()
	var b pgx.Batch
	if level == "" {
		b.Queue("BEGIN")
	} else {
		b.Queue("BEGIN ISOLATION LEVEL " + string(level))
	}
	if s.pool.pooled.Load() {
		b.Queue(setForTransaction, s.pool.settings.names, s.pool.settings.values).QueryRow(s.checkPooled)
	}
	queue(&b)
	b.Queue("COMMIT")
	err = conn.SendBatch(ctx, &b).Close()
	if conn.Conn().PgConn().TxStatus() == 'E' && !becameReadOnly(err) {
		_, _ = conn.Exec(ctx, "ROLLBACK") // if it fails, the pool drops the connection
	}
	return cmp.Or(explain(err), takeCanceledWait(conn.Conn().PgConn()))
}

// checkPooled reads which server a pooler has led to.
func (s *Sidecar) checkPooled(row pgx.Row) error {
	var standby bool
	var started time.Time
	if err := row.Scan(&standby, &started, nil); err != nil {
		return err
	}
	if standby && s.pool.primary {
		return errPooledStandby
	}
	if before := s.pool.started.Swap(started.UnixMicro()); before != 0 && before != started.UnixMicro() {
		s.pool.Reset() // new connections check its settings
	}
	return nil
}
