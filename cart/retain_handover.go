package cart

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const (
	// A stopping node waits shortStandbyWait for the standbys before it hands its retained changes to peers. If that
	// fails, it waits up to longStandbyWait more.
	shortStandbyWait = time.Second
	longStandbyWait  = 10 * time.Second
	standbyPoll      = 100 * time.Millisecond

	// A handover sends handoverWindow bytes at a time. Peers reject payloads until they have saved enough to have
	// capacity, so unconfirmed ones are resent every handoverResend. It fails after handoverWait without progress.
	handoverWindow = 256 << 10
	handoverResend = 250 * time.Millisecond
	handoverWait   = 5 * time.Second
)

// relinquish makes sure that the standbys or other nodes have the retained changes of a stopping node. Nodes that
// started later do not have them, so a rolling restart would otherwise leave the primary with the only copy.
//
// It hands them over even if the database lists no standby, because a standby that reads the archive or has lost its
// connection is not listed. If that fails and the database may already have lost the changes, relinquish marks them as
// unsaved and returns true.
func (t *retention) relinquish(ctx context.Context) (unsaved bool) {
	s := t.service
	switch {
	case t.lag == 0, t.awaitStandbys(ctx, shortStandbyWait), t.handOver(ctx), t.awaitStandbys(ctx, min(t.lag, longStandbyWait)):
		return false
	case !s.mayHaveRolledBack(t.resaved.Load()):
		level := slog.LevelInfo // routine for the last node of a database without standbys
		if s.mode.clustered() && s.replicator.Peers() > 0 || t.hasStandbys() {
			level = slog.LevelWarn
		}
		s.log.Log(ctx, level, "dropping retained writes: no standby or other node is known to have them; a failover within --database-lag may lose them")
		return false
	}
	for i := range s.shards {
		s.shards[i].resave()
	}
	return true
}

// hasStandbys reports whether the database lists a standby.
func (t *retention) hasStandbys() bool {
	standbys := t.service.storeCaps.standbys
	if standbys == nil {
		return false
	}
	status, err := standbys.Replication(t.service.tasks.Context())
	return err == nil && status.Standbys
}

// awaitStandbys waits until all standbys have reached the primary's current position. It returns false after timeout,
// if their position is unknown, or if the database may have been rolled back.
func (t *retention) awaitStandbys(ctx context.Context, timeout time.Duration) bool {
	s := t.service
	standbys := s.storeCaps.standbys
	if standbys == nil {
		return false
	}
	ctx, cancel := s.scheduler.WithTimeout(ctx, timeout)
	defer cancel()
	status, err := standbys.Replication(ctx)
	for goal := status.Written; err == nil && status.Copied > 0 && s.storeCaps.Incarnation() == t.resaved.Load(); status, err = standbys.Replication(ctx) {
		if status.Copied >= goal {
			return true
		}
		if !s.tasks.Sleep(standbyPoll) {
			break
		}
	}
	return false
}

// handOver sends the recently saved changes to their owners, which save and retain them like any other change. It
// reports whether each was acknowledged by at least one owner.
func (t *retention) handOver(ctx context.Context) bool {
	var window []*parcel
	size, all := 0, true
	for i := range t.service.shards {
		for _, c := range t.service.shards[i].recentChanges() {
			p := &parcel{id: c.ID, payload: crdt.AppendDelta(nil, c.Delta)}
			if window, size = append(window, p), size+len(p.payload); size < handoverWindow {
				continue
			}
			left := t.sendParcels(ctx, window)
			if left == len(window) {
				return false
			}
			window, size, all = nil, 0, all && left == 0
		}
	}
	return t.sendParcels(ctx, window) == 0 && all
}

// parcel is one payload of a handover.
type parcel struct {
	id      rules.ID
	payload []byte
	held    atomic.Bool
}

// sendParcels sends parcels until all are acknowledged or the peers stop making progress. It returns how many are left.
func (t *retention) sendParcels(ctx context.Context, unconfirmed []*parcel) (left int) {
	s := t.service
	var sent int64
	for lastProgress := s.clock.Elapsed(); len(unconfirmed) > 0 && s.mode.clustered() && s.replicator.Peers() > 0; {
		if now := s.clock.Elapsed(); sent == 0 || now-max(sent, lastProgress) >= int64(handoverResend) {
			sent = now
			for _, p := range unconfirmed {
				s.replicator.Replicate(p.id, p.payload, func(uint64) { p.held.Store(true) })
			}
		}
		if ctx.Err() != nil || s.clock.Elapsed()-lastProgress > int64(handoverWait) || !s.tasks.Sleep(flushTick) {
			break
		}
		before := len(unconfirmed)
		if unconfirmed = slices.DeleteFunc(unconfirmed, func(p *parcel) bool { return p.held.Load() }); len(unconfirmed) < before {
			lastProgress = s.clock.Elapsed()
		}
	}
	return len(unconfirmed)
}

// recentChanges returns the shard's recently saved changes as deltas. The retained deltas of a cart are in order,
// oldest first.
func (sh *shard) recentChanges() (all []store.Change) {
	for _, id := range sh.recentIDs() {
		r := sh.peek(id)
		if r == nil {
			continue // it was just evicted, so the retained changes include it
		}
		r.mu.Lock()
		if d := r.recentStateLocked(); d != nil {
			all = append(all, store.Change{ID: r.id, Delta: d})
		}
		r.mu.Unlock()
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	oldest := sh.service.retention.now() + 1
	for i := range period(generations) {
		for id, runs := range sh.retained[(oldest+i)%generations].carts {
			for _, run := range runs {
				all = append(all, store.Change{ID: id, Delta: (&fragment{encoded: run}).delta()})
			}
		}
	}
	return all
}
