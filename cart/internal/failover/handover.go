package failover

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart/internal/flush"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
)

const (
	// ShortStandbyWait is how long a stopping node waits for the standbys before it hands its retained changes to peers.
	ShortStandbyWait = time.Second
	// LongStandbyWait is how much longer it waits if that fails.
	LongStandbyWait = 10 * time.Second
	standbyPoll     = 100 * time.Millisecond

	// A handover sends handoverWindow bytes at a time. Peers reject payloads until they have saved enough to have
	// capacity, so unconfirmed ones are resent every handoverResend. It fails after handoverWait without progress.
	handoverWindow = 256 << 10
	handoverResend = 250 * time.Millisecond
	handoverWait   = 5 * time.Second
)

// Relinquish makes sure that the database's standbys or other nodes have a stopping node's retained changes: those that
// are saved, but still kept in memory in case a database failover loses them. Nodes that started later do not have
// them, so a rolling restart would otherwise leave the primary with the only copy.
//
// If that fails and the database may already have lost the changes, Relinquish marks them as unsaved and calls save. Once
// they are saved, the new primary has the only copy, so it starts over.
func (j *Job) Relinquish(ctx context.Context, save func() (saved bool)) {
	for !j.copyElsewhere(ctx) {
		if !j.Store.MayHaveRolledBack(j.Rollbacks.Resaved.Load()) {
			j.logDrop(ctx)
			return
		}
		incarnation := j.Store.Incarnation()
		for shard := range source.Shards {
			j.carts.Resave(shard)
		}
		if !save() || ctx.Err() != nil {
			return
		}
		j.Rollbacks.Resaved.Store(incarnation)
	}
}

// copyElsewhere waits for the standbys or hands the retained changes to peers, and reports whether either succeeded. It
// hands them over even if the database lists no standby, because a standby that reads the archive or has lost its
// connection is not listed.
func (j *Job) copyElsewhere(ctx context.Context) bool {
	if j.awaitStandbys(ctx, ShortStandbyWait) {
		return true
	}
	if j.handOver(ctx) {
		return true
	}
	return j.awaitStandbys(ctx, min(j.lag, LongStandbyWait))
}

func (j *Job) logDrop(ctx context.Context) {
	level := slog.LevelInfo // routine for the last node of a database without standbys
	if j.Peers.Peers() > 0 || j.hasStandbys() {
		level = slog.LevelWarn
	}
	j.Log.Log(ctx, level, "dropping retained writes: no standby or other node is known to have them; a failover within --database-lag may lose them, although the primary has saved them")
}

// hasStandbys reports whether the database lists a standby.
func (j *Job) hasStandbys() bool {
	standbys := j.Store.Shared
	if standbys == nil {
		return false
	}
	status, err := standbys.Replication(j.Tasks.Context())
	return err == nil && status.Standbys
}

// awaitStandbys waits until all standbys have reached the primary's current position. It returns false after timeout,
// if their position is unknown, or if the database may have been rolled back.
func (j *Job) awaitStandbys(ctx context.Context, timeout time.Duration) bool {
	standbys := j.Store.Shared
	if standbys == nil {
		return false
	}
	ctx, cancel := j.Scheduler.WithTimeout(ctx, timeout)
	defer cancel()
	status, err := standbys.Replication(ctx)
	goal := status.Written
	for {
		known := err == nil && status.Copied > 0
		if !known || j.Store.Incarnation() != j.Rollbacks.Resaved.Load() {
			return false
		}
		if status.Copied >= goal {
			return true
		}
		if !j.Tasks.Sleep(standbyPoll) {
			return false
		}
		status, err = standbys.Replication(ctx)
	}
}

// handOver sends the recently saved changes to their owners, which save and retain them like any other change. It
// reports whether each was acknowledged by at least one owner.
func (j *Job) handOver(ctx context.Context) bool {
	var window []*parcel
	size, all := 0, true
	for shard := range source.Shards {
		for _, c := range j.carts.RecentChanges(shard) {
			p := &parcel{id: c.ID, payload: crdt.AppendDelta(nil, c.Delta)}
			window = append(window, p)
			size += len(p.payload)
			if size < handoverWindow {
				continue
			}
			left := j.sendParcels(ctx, window)
			if left == len(window) {
				return false
			}
			all = all && left == 0
			window, size = nil, 0
		}
	}
	return j.sendParcels(ctx, window) == 0 && all
}

// parcel is one payload of a handover.
type parcel struct {
	id      rules.ID
	payload []byte
	held    atomic.Bool
}

// sendParcels sends parcels until all are acknowledged or the peers stop making progress. It returns how many are left.
func (j *Job) sendParcels(ctx context.Context, unconfirmed []*parcel) (left int) {
	var sent int64
	for lastProgress := j.Clock.Elapsed(); len(unconfirmed) > 0 && j.Peers.Peers() > 0; {
		if now := j.Clock.Elapsed(); sent == 0 || now-max(sent, lastProgress) >= int64(handoverResend) {
			sent = now
			for _, p := range unconfirmed {
				j.Peers.Replicate(p.id, p.payload, func(uint64) { p.held.Store(true) })
			}
		}
		stalled := j.Clock.Elapsed()-lastProgress > int64(handoverWait)
		if stalled || ctx.Err() != nil {
			break
		}
		if !j.Tasks.Sleep(flush.Tick) {
			break
		}
		before := len(unconfirmed)
		unconfirmed = slices.DeleteFunc(unconfirmed, func(p *parcel) bool { return p.held.Load() })
		if len(unconfirmed) < before {
			lastProgress = j.Clock.Elapsed()
		}
	}
	return len(unconfirmed)
}
