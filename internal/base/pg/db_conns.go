package pg

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"cartd/internal/base/retry"
)

// A new connection takes about eight round trips, which can be longer than a caller waits for a distant server. This file
// keeps a DB's transactions from waiting for one.

const (
	// readyConns is how many connections DBOptions.FewRoundTrips keeps open: one for a periodic check, and a spare.
	readyConns = 2
	// spareRetryDelay is the pause after a spare could not be opened. The server may log each attempt.
	spareRetryDelay = time.Minute
	// swapEvery is the interval of the pool's own check, which runs no statement. It reverses the order of the idle
	// connections, so a periodic caller alternates between two, and neither is closed for being idle. The check
	// holds them all for an instant, so its interval is no multiple of that caller's.
	swapEvery = 1001 * time.Millisecond
	// lifetimeSpread keeps connections that were opened together from expiring together.
	lifetimeSpread = 10 * time.Minute
)

// configureForSpare adjusts the settings that url leaves at their defaults.
func configureForSpare(config *pgxpool.Config, url string) {
	if !strings.Contains(url, "pool_health_check_period=") {
		config.HealthCheckPeriod = swapEvery
	}
	if !strings.Contains(url, "pool_max_conn_lifetime") { // or its jitter
		config.MaxConnLifetime -= lifetimeSpread
		config.MaxConnLifetimeJitter = lifetimeSpread
	}
}

// lender hands out the connections of a DB's pool.
type lender struct {
	pool       *Pool
	keepsSpare bool
	spareDue   chan struct{} // unbuffered, so that a request is dropped while the previous one is being handled

	mu         sync.Mutex
	connecting []*context.CancelFunc // interrupt the callers that may be waiting for a new connection, oldest first
}

func newLender(p *Pool, opts DBOptions) *lender {
	return &lender{pool: p, keepsSpare: opts.FewRoundTrips, spareDue: make(chan struct{})}
}

// acquire returns an idle connection. If there is none, it opens one, but takes another that is released sooner. The new
// connection then joins the pool.
func (l *lender) acquire(ctx context.Context) (*pgxpool.Conn, error) {
	for {
		stat := l.pool.Stat()
		mustQueue := stat.IdleConns() == 0 && stat.TotalConns() >= stat.MaxConns()
		if mustQueue {
			return l.pool.Acquire(ctx) // an interruption would cost the caller its place in the queue
		}
		conn, interrupted, err := l.acquireUntilRelease(ctx)
		if interrupted {
			continue
		}
		lacksSpare := l.keepsSpare && stat.TotalConns() < min(readyConns, stat.MaxConns())
		if err == nil && lacksSpare {
			l.requestSpare()
		}
		return conn, err
	}
}

func (l *lender) acquireUntilRelease(ctx context.Context) (conn *pgxpool.Conn, interrupted bool, err error) {
	attempt, interrupt := context.WithCancel(ctx)
	defer interrupt()
	l.mu.Lock()
	l.connecting = append(l.connecting, &interrupt)
	l.mu.Unlock()

	conn, err = l.pool.Acquire(attempt)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.connecting = slices.DeleteFunc(l.connecting, func(f *context.CancelFunc) bool { return f == &interrupt })
	interrupted = err != nil && attempt.Err() != nil && ctx.Err() == nil
	return conn, interrupted, err
}

// release returns conn to the pool, and directs the caller that has waited longest for a new connection to it.
func (l *lender) release(conn *pgxpool.Conn) {
	conn.Release()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.connecting) > 0 && l.pool.Stat().IdleConns() > 0 {
		(*l.connecting[0])()
		l.connecting = slices.Delete(l.connecting, 0, 1)
	}
}

func (l *lender) requestSpare() {
	select {
	case l.spareDue <- struct{}{}:
	default:
	}
}

// openSpares handles requestSpare until ctx is done. It asks for a connection while the requester holds the only one, which
// makes the pool open another. The pool's own minimum size would keep connecting during an outage, and a server that hangs
// would then delay Close.
func (l *lender) openSpares(ctx context.Context) {
	for {
		select {
		case <-l.spareDue:
		case <-ctx.Done():
			return
		}
		conn, err := l.pool.Acquire(ctx)
		if err == nil {
			l.release(conn)
		} else if !retry.Sleep(ctx, spareRetryDelay) {
			return
		}
	}
}
