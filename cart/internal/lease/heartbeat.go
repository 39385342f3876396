package lease

import (
	"bytes"
	"context"
	"encoding/json"
	"time"
)

// record is the stored value, as JSON. The zero value is vacant.
type record struct {
	Last  beat  `json:"last,omitzero"`
	Lease beat  `json:"lease,omitzero"`    // zero if no node holds the lease
	Wary  int64 `json:"wary_ms,omitempty"` // how much longer a node that starts now should be wary

	Region beat `json:"region,omitzero"` // the last mark of a [Watcher]; heartbeats copy it, so that all nodes see it
}

// decodeRecord decodes a stored record, which is nil if there is none. A damaged one counts as another node's heartbeat.
func decodeRecord(encoded []byte) (r record) {
	if encoded != nil && json.Unmarshal(encoded, &r) != nil {
		return record{Last: beat{Node: "unknown"}}
	}
	return r
}

// beat identifies a heartbeat.
type beat struct {
	Node   string `json:"node"`
	Number uint64 `json:"number"`
}

// heart is the state of a node's heartbeats. Times are in elapsed nanoseconds.
type heart struct {
	node  string
	beats uint64

	seen       record
	encoded    []byte // seen as it is stored; nil if there is no record
	leaseSince int64  // when seen.Lease was first seen
	quietSince int64  // since when the record has had no changes but this node's
	started    bool   // a heartbeat of this node has been stored
	sharing    bool   // the presence of another node has been logged
}

// swapAttempts bounds the attempts of one heartbeat, which loses the compare-and-set if another comes between.
const swapAttempts = 4

// Run sends heartbeats until the task group stops.
func (k *Keeper) Run() {
	for {
		ctx, cancel := k.o.Tasks.Scheduler().WithTimeout(k.o.Tasks.Context(), Duration)
		err := k.beat(ctx)
		cancel()
		if err != nil && !k.o.Tasks.Stopping() {
			k.update(func(s *standing) {
				if !s.failed {
					k.o.Logger.Warn("cannot renew this node's heartbeat in the database; writes fail until that works again", "error", err)
				}
				s.failed, s.failures = true, s.failures+1
			})
		}
		pause := Interval
		if time.Duration(k.standing.Load().admittedUntil-k.o.Elapsed()) < Interval+retryInterval {
			pause = retryInterval
		}
		if !k.o.Tasks.Sleep(pause) {
			return
		}
	}
}

// beat sends one heartbeat. The holder expects its own record, so it needs only one statement.
func (k *Keeper) beat(ctx context.Context) error {
	for attempt := range swapAttempts {
		if attempt > 0 || !k.standing.Load().alone {
			if err := k.read(ctx); err != nil {
				return err
			}
		}
		next, sent := k.nextRecord(), k.o.Elapsed()
		swapped, err := k.swap(ctx, next)
		if err != nil {
			return err
		}
		if swapped {
			k.adopt(next, sent)
			return nil
		}
	}
	return nil
}

// read fetches the record, and gives up the lease if the record is no longer this node's alone.
func (k *Keeper) read(ctx context.Context) error {
	encoded, err := k.o.Store.Lease(ctx)
	unchanged := k.started && bytes.Equal(encoded, k.encoded)
	if err != nil || unchanged {
		return err
	}
	r := decodeRecord(encoded)
	marked := k.started && r.Region != k.seen.Region && r.Region != beat{}
	if marked {
		k.noteRegion()
	}
	if !k.started {
		if err := k.inheritWariness(ctx, r, encoded == nil); err != nil {
			return err
		}
	}
	k.quietSince = k.o.Elapsed()
	if r.Lease != k.seen.Lease {
		k.leaseSince = k.quietSince
	}
	k.seen, k.encoded = r, encoded
	if r.Last.Node != k.node || r.Lease.Node != k.node {
		k.update(func(s *standing) { s.alone = false })
	}
	if k.started && !k.sharing && r.Last.Node != k.node && r.Last.Node != "" {
		k.sharing = true
		k.o.Logger.Info("another standalone node uses this database; reading carts from the database for every request")
	}
	return nil
}

// noteRegion records that a node of a region has just marked the record.
func (k *Keeper) noteRegion() {
	if !k.BesideRegion() {
		k.o.Logger.Warn("this standalone node uses the database of a running region, and may serve stale carts; give it the region's cluster settings, or stop it")
	}
	k.update(func(s *standing) { s.regionUntil = k.o.Elapsed() + int64(RegionTime) })
}

// inheritWariness makes a starting node wary if the record asks for that, or if the store has carts but no record, as
// after cartd restore.
func (k *Keeper) inheritWariness(ctx context.Context, r record, missing bool) error {
	wary := time.Duration(min(r.Wary, WaryTime.Milliseconds())) * time.Millisecond
	if missing {
		used, err := k.o.HasCarts(ctx)
		if err != nil {
			return err
		}
		if used {
			wary = WaryTime
		}
	}
	if wary > 0 {
		k.o.Logger.Info("another program, such as cartd restore, may still use this database; reading carts from the database for every request", "for", wary.Round(time.Second))
		k.update(func(s *standing) { s.waryUntil = k.o.Elapsed() + int64(wary) })
	}
	return nil
}

// nextRecord returns the record that replaces the one last seen.
func (k *Keeper) nextRecord() record {
	now := k.o.Elapsed()
	k.beats++
	next := record{Last: beat{k.node, k.beats}, Wary: k.waryMillis(), Region: k.seen.Region}
	switch holder := k.seen.Lease.Node; {
	case holder != "" && holder != k.node && now-k.leaseSince < int64(Duration):
		next.Lease = k.seen.Lease
	case k.standing.Load().alone,
		now-k.quietSince >= int64(Duration),
		!k.started && k.seen.Last == beat{}: // later, a vacant record can only be the result of a rollback
		next.Lease = next.Last
	}
	return next
}

func (k *Keeper) waryMillis() int64 {
	return max(0, time.Duration(k.standing.Load().waryUntil-k.o.Elapsed()).Milliseconds())
}

func (k *Keeper) swap(ctx context.Context, next record) (bool, error) {
	encoded, err := json.Marshal(next)
	if err != nil {
		return false, err
	}
	swapped, err := k.o.Store.SwapLease(ctx, k.encoded, encoded)
	if swapped {
		k.seen, k.encoded = next, encoded
	}
	return swapped, err
}

// adopt updates the standing after the heartbeat in r, which was sent at the given time, has been stored.
func (k *Keeper) adopt(r record, sent int64) {
	now := k.o.Elapsed()
	holds := r.Lease.Node == k.node
	outlived := holds && k.started && !k.standing.Load().alone
	k.update(func(s *standing) {
		if s.failed {
			k.o.Logger.Info("this node's heartbeat in the database works again")
		}
		s.failed, s.admittedUntil = false, 0
		if holds || r.Lease == (beat{}) {
			s.admittedUntil = sent + int64(validity)
		}
		calmed := s.waryUntil != 0 && now >= s.waryUntil
		if calmed {
			s.waryUntil = 0
		}
		needsNewTerm := !s.alone || calmed
		if holds && needsNewTerm {
			s.alone = true
			s.term++
			s.first = k.Stamp()
		}
		if outlived {
			s.sharedUntil = now
		}
	})
	k.started = true
	if outlived {
		k.o.OnAlone()
	}
	if holds && k.sharing {
		k.sharing = false
		k.o.Logger.Info("no other node uses this database any more; serving carts from memory again")
	}
}

// Release gives up the lease, so that the next node need not wait for it. Call it after Run has returned, when the node
// serves no more requests. If it fails, the lease lapses by itself.
func (k *Keeper) Release(ctx context.Context) {
	for attempt := range swapAttempts {
		if attempt > 0 {
			if err := k.read(ctx); err != nil {
				return
			}
		}
		if k.seen.Lease.Node != k.node {
			return
		}
		next := record{Wary: k.waryMillis()}
		if !k.standing.Load().alone {
			next.Last = k.seen.Last
		}
		if swapped, err := k.swap(ctx, next); swapped || err != nil {
			return
		}
	}
}
