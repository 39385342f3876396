package primary

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// ConnectFunc opens a connection to one host, whatever the role of its server.
type ConnectFunc func(ctx context.Context, host string) (*pgconn.PgConn, error)

// Chooser keeps the connections of one URL on the same primary. It is safe for concurrent use.
type Chooser struct {
	hosts   []string
	connect ConnectFunc
	timeout time.Duration
	log     *slog.Logger

	electing chan struct{} // semaphore, so that connections that are opened together need only one survey
	file     choiceFile

	mu        sync.Mutex       // guards the fields below; never held during I/O
	chosen    map[int64]choice // by system
	system    int64            // of the primary that was admitted last; 0 if the rule ignores it
	systems   map[string]int64 // by host, of the primary that was last seen there
	saved     savedChoice
	surveyed  []server
	rivals    []Rival
	recorded  identity
	recordDue time.Time
}

// NewChooser returns a chooser for the hosts of a URL, in their order there. A host that takes longer than timeout to respond
// counts as gone.
func NewChooser(hosts []string, connect ConnectFunc, timeout time.Duration, log *slog.Logger) *Chooser {
	return &Chooser{
		hosts:    hosts,
		connect:  connect,
		timeout:  timeout,
		log:      log,
		electing: make(chan struct{}, 1),
		chosen:   make(map[int64]choice),
		systems:  make(map[string]int64),
	}
}

// First returns the host that a new connection should try first. That is the one in use, unless a server of another system
// precedes it in the URL.
func (c *Chooser) First() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, host := range c.hosts {
		if system, seen := c.systems[host]; seen && system != c.system {
			break
		}
		if host == c.chosen[c.system].host {
			return host
		}
	}
	return c.hosts[0]
}

// identityKey is the CustomData key of the identity of a connection's server.
const identityKey = "cartd: server identity"

// Admit checks a new connection to host. The error wraps [ErrNotChosen] if it leads to the wrong primary. Whether a standby
// is acceptable is left to the caller.
func (c *Chooser) Admit(ctx context.Context, host string, conn *pgconn.PgConn) (standby bool, _ error) {
	identifying, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	candidate := identify(identifying, host, conn)
	if candidate.err != nil || candidate.standby {
		return candidate.standby, candidate.err
	}
	conn.CustomData()[identityKey] = candidate.identity
	if c.admitIfChosen(candidate) {
		return false, nil
	}
	return false, c.elect(ctx, candidate, conn)
}

// admitIfChosen reports whether s is the chosen server of its system, or one that the rule ignores.
func (c *Chooser) admitIfChosen(s server) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.systems[s.host] = s.system
	current := c.chosen[s.system]
	if s.identity != current.identity {
		return false
	}
	if s.system != 0 {
		current.host = s.host // another route to it may have failed
		c.chosen[s.system] = current
	}
	c.system = s.system
	return true
}

// elect makes a new choice for the candidate's system, and returns nil if that is the candidate.
func (c *Chooser) elect(ctx context.Context, candidate server, conn *pgconn.PgConn) error {
	select {
	case c.electing <- struct{}{}:
		defer func() { <-c.electing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.admitIfChosen(candidate) {
		return nil
	}
	servers := c.surveyFrom(ctx, candidate, conn)
	candidate = servers[slices.Index(c.hosts, candidate.host)]
	if err := cmp.Or(ctx.Err(), candidate.err); err != nil { // in an interrupted survey, live servers look gone
		return err
	}

	defer c.saveChoice() // before the connection is used
	c.mu.Lock()
	defer c.mu.Unlock()
	e := election{system: candidate.system, current: c.chosen[candidate.system], saved: c.saved, servers: servers}
	rejection := e.ruleOut(candidate)
	if best, found := e.winner(); found {
		e.current = best
		c.system = e.system
	}
	c.concludeLocked(e)
	if candidate.identity == e.current.identity {
		return nil
	}
	return cmp.Or(rejection, fmt.Errorf("%w: the nodes use %s", ErrNotChosen, e.current.host))
}

// concludeLocked makes e.current the choice, keeps the results of e's survey, and logs the changes.
func (c *Chooser) concludeLocked(e election) {
	previous := c.chosen[e.system]
	moved := previous.host != "" && !slices.Contains(e.current.routes, previous.host) && previous.identity != e.current.identity
	if moved {
		c.log.Info("using another database server", "server", e.current.host, "timeline", e.current.timeline, "previous", previous.host)
	}
	c.chosen[e.system] = e.current
	if mayWrite := e.current.floor != 0 && e.current.floor == e.current.timeline; mayWrite {
		c.saved = savedChoice{System: e.system, Timeline: e.current.timeline, Host: e.current.host, Routes: e.current.routes}
	}

	c.surveyed = e.servers
	for _, s := range e.servers {
		switch {
		case s.standby:
			delete(c.systems, s.host)
		case s.err == nil:
			c.systems[s.host] = s.system
		}
	}

	rivals := e.rivals()
	for _, r := range rivals {
		switch {
		case slices.Contains(c.rivals, r): // already logged
		case r.Unused:
			c.log.Warn("two database servers accept writes; find out which has the latest real sales", "promoted", r.Host, "in_use", r.InUse)
		default:
			c.log.Warn("two database servers accept writes; stop the one that is not in use", "stop", r.Host, "in_use", r.InUse)
		}
	}
	c.rivals = rivals
}

// Electing reports whether a connection has reached a primary, and waits for the survey of the other hosts.
func (c *Chooser) Electing() bool { return len(c.electing) > 0 }

// Abandoned reports whether another server has been chosen since conn was admitted. It does no I/O.
func (c *Chooser) Abandoned(conn *pgconn.PgConn) bool {
	admitted, ok := conn.CustomData()[identityKey].(identity)
	if !ok {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return admitted != c.chosen[admitted.system].identity
}

// Rivals returns the writable servers that the last survey found beside the one in use. It does no I/O.
func (c *Chooser) Rivals() []Rival {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.rivals)
}
