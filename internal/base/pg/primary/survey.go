package primary

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"cartd/internal/base/retry"
)

const (
	surveyEvery = 5 * time.Second
	// silentTimeout is how long a connection waits for the survey of a host that was silent last time. Watch gives every host
	// the full timeout, and so notices when a slow one is back.
	silentTimeout = 500 * time.Millisecond
)

// Watch surveys the hosts periodically until ctx is done.
func (c *Chooser) Watch(ctx context.Context) {
	for len(c.hosts) > 1 && retry.Sleep(ctx, surveyEvery) {
		c.Review(ctx)
	}
}

// Review surveys the hosts once. It updates [Chooser.Rivals], and moves to a better server that nodes have used.
func (c *Chooser) Review(ctx context.Context) {
	c.mu.Lock()
	e := election{system: c.system, current: c.chosen[c.system], saved: c.saved}
	c.mu.Unlock()
	if e.system == 0 {
		return
	}
	e.servers = c.survey(func(host string) server { return c.visit(ctx, host, c.timeout) })

	defer c.saveChoice()
	c.mu.Lock()
	defer c.mu.Unlock()
	overtaken := c.chosen[e.system].identity != e.current.identity
	if overtaken || ctx.Err() != nil {
		return
	}
	// One failed visit does not prove that the current server is gone. That is left to the connections that need it.
	best, found := e.winner()
	nodesMoved := best.used() && best.timeline > e.current.timeline
	conclusive := nodesMoved || e.currentAcceptsWrites()
	if found && conclusive {
		e.current = best
	}
	c.concludeLocked(e)
}

// survey inspects all hosts concurrently.
func (c *Chooser) survey(inspect func(host string) server) []server {
	servers := make([]server, len(c.hosts))
	var running sync.WaitGroup
	for i, host := range c.hosts {
		running.Go(func() { servers[i] = inspect(host) })
	}
	running.Wait()
	return servers
}

// surveyFrom is the survey for a new connection, which has reached candidate.
func (c *Chooser) surveyFrom(ctx context.Context, candidate server, conn *pgconn.PgConn) []server {
	return c.survey(func(host string) server {
		switch {
		case host == candidate.host:
			return c.addRecords(ctx, candidate, conn)
		case c.wasSilent(host):
			return c.visit(ctx, host, min(silentTimeout, c.timeout))
		}
		return c.visit(ctx, host, c.timeout)
	})
}

func (c *Chooser) wasSilent(host string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.surveyed, func(s server) bool { return s.host == host && isTimeout(s.err) })
}

func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

// visit inspects a host through a connection of its own. timeout applies until the server has identified itself.
func (c *Chooser) visit(ctx context.Context, host string, timeout time.Duration) server {
	identifying, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := c.connect(identifying, host)
	if err != nil {
		return server{host: host, err: err}
	}
	defer func() { _ = conn.Close(ctx) }() // it has written nothing
	return c.addRecords(ctx, identify(identifying, host, conn), conn)
}
