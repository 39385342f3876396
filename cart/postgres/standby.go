package postgres

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pg"
	"cartd/internal/base/pg/primary"
	"cartd/internal/base/retry"
)

// While there is no primary, a store may read carts from a standby. It learns how far a standby is behind from probes: random
// values that it writes to the primary. A server that has one is a copy of this very database, and has every earlier commit. That
// needs neither a privilege nor the standby's clock.

const (
	maxProbeEvery = 5 * time.Second
	minProbeEvery = 100 * time.Millisecond
	probesPerLag  = 4 // so that a standby without any lag is never ruled out between two probes
	maxProbes     = 4096

	outageCheckEvery  = 500 * time.Millisecond
	primaryCheckEvery = time.Minute // while the database is reachable, a server that is no standby is left alone for this long
)

// The reasons for which a server is not read.
var (
	errNoStandbyListed = errors.New("--database-url lists no standby")
	errNoLag           = errors.New("--database-lag is 0")
	errLagUnknown      = errors.New("its lag is unknown")
	errNotStandby      = errors.New("it is not a standby")
	errNoProbeSeen     = errors.New("it is behind by more than --database-lag, or is a copy of another database")
)

// standbys tracks the servers of the URL that could stand in for the primary.
type standbys struct {
	store   *Store
	lag     time.Duration
	servers []*standby

	mu       sync.Mutex
	probes   []writtenProbe // oldest first
	probeErr error          // why there is no probe yet
}

type writtenProbe struct {
	value int64
	at    time.Duration // on the store's uptime, just before it was written
}

// standby is one server of the URL, which may also be the primary.
type standby struct {
	address string
	pool    *pg.Pool
	loads   atomic.Int64 // that have succeeded

	mu       sync.Mutex
	err      error         // from the last check or read; nil if the server has a probe
	upToDate time.Duration // it has all commits from before this uptime of the store
}

// newStandbys returns a tracker without servers if the store must not read from any.
func newStandbys(s *Store) (*standbys, error) {
	all := &standbys{store: s, lag: s.opts.StandbyLag, probeErr: errLagUnknown}
	if all.lag <= 0 || s.hosts < 2 {
		return all, nil
	}
	for _, address := range s.source.Hosts() {
		p, err := s.source.NewStandbyPool(address, s.opts.Readers)
		if err != nil {
			return all, err
		}
		all.servers = append(all.servers, &standby{address: address, pool: p, err: errLagUnknown})
	}
	return all, nil
}

// start starts the background work, which ends with ctx.
func (all *standbys) start(ctx context.Context, running *sync.WaitGroup) {
	if len(all.servers) == 0 {
		return
	}
	running.Go(func() { all.writeProbes(ctx) })
	for _, server := range all.servers { // separately, because a server may hang
		running.Go(func() { all.watch(ctx, server) })
	}
}

func (all *standbys) close() {
	for _, server := range all.servers {
		server.pool.Close()
	}
}

func (all *standbys) probeEvery() time.Duration {
	return min(max(all.lag/probesPerLag, minProbeEvery), maxProbeEvery)
}

func (all *standbys) writeProbes(ctx context.Context) {
	for {
		probe := writtenProbe{value: rand.Int64(), at: all.store.uptime()}
		err := all.store.WriteProbe(ctx, probe.value)
		if primary.IsFull(err) { // readers that are still connected keep getting responses, so the lag must still be measured
			err = all.store.writeProbeOn(ctx, all.store.readers, probe.value)
		}
		all.recordProbe(probe, err)
		if !retry.Sleep(ctx, all.probeEvery()) {
			return
		}
	}
}

// recordProbe keeps the probes of one lag before the latest, so none expires during an outage.
func (all *standbys) recordProbe(probe writtenProbe, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if err != nil {
		all.probeErr = fmt.Errorf("%w, because this node has not written a probe to the primary since it started: %w", errLagUnknown, err)
		return
	}
	all.probes = slices.DeleteFunc(all.probes, func(old writtenProbe) bool { return probe.at-old.at > all.lag })
	all.probes = append(all.probes[max(0, len(all.probes)+1-maxProbes):], probe)
}

// recentProbes returns a copy of the probes, or the reason that there is none.
func (all *standbys) recentProbes() ([]writtenProbe, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(all.probes) == 0 {
		return nil, all.probeErr
	}
	return slices.Clone(all.probes), nil
}

// watch checks a server until ctx is done. It does so more often during an outage, and until the server has a probe.
func (all *standbys) watch(ctx context.Context, server *standby) {
	var due time.Time
	for retry.Sleep(ctx, min(outageCheckEvery, all.probeEvery())) {
		outage := all.store.Reachable() != nil
		if !outage && time.Now().Before(due) {
			continue
		}
		upToDate, err := all.check(ctx, server, outage)
		server.record(upToDate, err)
		switch {
		case outage, errors.Is(err, errLagUnknown), errors.Is(err, errNoProbeSeen):
			due = time.Time{}
		case errors.Is(err, errNotStandby):
			server.pool.Reset() // the primary's connections are scarce
			due = time.Now().Add(primaryCheckEvery)
		default:
			due = time.Now().Add(all.probeEvery())
		}
	}
}

const selectStandbyProbes = `SELECT pg_is_in_recovery(), ARRAY(SELECT value FROM cartd_probes WHERE value = ANY($1))`

// check returns the time of the latest probe that a standby has. A standby that is promoted during an outage still counts, because
// the store takes a moment to find the new primary.
func (all *standbys) check(ctx context.Context, server *standby, outage bool) (upToDate time.Duration, _ error) {
	probes, err := all.recentProbes()
	if err != nil {
		return 0, err
	}
	values := make([]int64, len(probes))
	for i, p := range probes {
		values[i] = p.value
	}
	opts := &all.store.opts
	ctx, cancel := context.WithTimeout(ctx, opts.ConnectTimeout+opts.StatementTimeout)
	defer cancel()
	var inRecovery bool
	var present []int64
	err = server.pool.RetryIfBroken(ctx, func(ctx context.Context) error {
		rows, err := server.pool.Query(ctx, selectStandbyProbes, values)
		if err != nil {
			return err
		}
		_, err = pgx.ForEachRow(rows, []any{&inRecovery, &present}, func() error { return nil })
		return err
	})
	if err != nil {
		return 0, err
	}
	promoted := outage && all.ruleOut(server) == nil
	if !inRecovery && !promoted {
		return 0, errNotStandby
	}
	for _, p := range slices.Backward(probes) {
		if slices.Contains(present, p.value) {
			return p.at, nil
		}
	}
	return 0, errNoProbeSeen
}

func (server *standby) record(upToDate time.Duration, err error) {
	server.mu.Lock()
	defer server.mu.Unlock()
	server.upToDate, server.err = upToDate, err
}

// recordLoad rules out a server that has not responded, so that further loads need not wait for it before its next check. A server
// is merely busy if other loads have succeeded since their count was loadsBefore.
func (server *standby) recordLoad(err error, loadsBefore int64) {
	busy := server.loads.Load() > loadsBefore
	switch {
	case err == nil:
		server.loads.Add(1)
	case pg.IsUnreachable(err), pg.IsClientTimeout(err) && !busy:
		server.record(0, err)
	}
}

// ruleOut returns nil if a server was within the lag when the primary last responded, and otherwise the reason that it must not
// be read.
func (all *standbys) ruleOut(server *standby) error {
	server.mu.Lock()
	defer server.mu.Unlock()
	if server.err != nil {
		return server.err
	}
	if time.Duration(all.store.lastResponse.Load())-server.upToDate > all.lag {
		return errNoProbeSeen
	}
	return nil
}

// usable returns the first server that may be read, or nil.
func (all *standbys) usable() *standby {
	for _, server := range all.servers {
		if all.ruleOut(server) == nil {
			return server
		}
	}
	return nil
}

var errNoUsableStandby = fmt.Errorf("postgres: %w: no standby can be read", store.ErrUnavailable)

// LoadFromStandby is like [Store.Load] on a standby that was behind by at most [Options.StandbyLag] when the primary last
// responded. The result may lack the commits of that time. If there is no such standby, it fails without a query.
func (s *Store) LoadFromStandby(ctx context.Context, id rules.ID) (*crdt.State, error) {
	server := s.standbys.usable()
	if server == nil {
		return nil, errNoUsableStandby
	}
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	loadsBefore := server.loads.Load()
	rows, _, err := scanRows(ctx, server.pool, 1, selectRow, id[:])
	server.recordLoad(err, loadsBefore)
	if err != nil {
		return nil, fmt.Errorf("postgres: load from the standby %s: %w", server.address, retryable(err))
	}
	state, _, err := rows[id].load(id)
	return state, err
}

// Standby returns the address of the standby that [Store.LoadFromStandby] would read, or the reason that there is none. listed
// reports whether the URL has several servers. It does no I/O.
func (s *Store) Standby() (address string, listed bool, _ error) {
	switch {
	case s.hosts < 2:
		return "", false, errNoStandbyListed
	case len(s.standbys.servers) == 0:
		return "", true, errNoLag
	}
	var reasons []error
	for _, server := range s.standbys.servers {
		err := s.standbys.ruleOut(server)
		if err == nil {
			return server.address, true, nil
		}
		reasons = append(reasons, fmt.Errorf("%s: %w", server.address, err))
	}
	if _, err := s.standbys.recentProbes(); err != nil {
		return "", true, err
	}
	return "", true, pg.OneLine(errors.Join(reasons...))
}
