package lease

import (
	"crypto/rand"
	"encoding/json"
	"log/slog"
	"sync/atomic"
	"time"

	"cartd/cart/internal/sched"
)

const (
	// WatchInterval is the time between a [Watcher]'s reads of the record.
	WatchInterval = 5 * time.Second
	// RegionTime is how long a standalone node reports a region after its last mark.
	RegionTime = 3 * WatchInterval
)

// Watcher lets a node of a region notice the standalone nodes that use its store, and lets them notice the region. It is
// safe for concurrent use.
type Watcher struct {
	store Store
	tasks *sched.Group
	log   *slog.Logger

	standalone atomic.Bool

	// Only Run uses these.
	mark    beat // the last one that this node wrote
	last    beat // the last heartbeat at the previous read
	hasRead bool
}

// NewWatcher returns a Watcher. The caller must start [Watcher.Run].
func NewWatcher(store Store, tasks *sched.Group, log *slog.Logger) *Watcher {
	return &Watcher{store: store, tasks: tasks, log: log, mark: beat{Node: rand.Text()}}
}

// Standalone reports whether a standalone node sent a heartbeat between the last two reads.
func (w *Watcher) Standalone() bool { return w.standalone.Load() }

// Run watches the record until the task group stops.
func (w *Watcher) Run() {
	for running := true; running; running = w.tasks.Sleep(WatchInterval) {
		found := w.watch()
		was := w.standalone.Swap(found)
		if found && !was {
			w.log.Warn("a standalone node uses this region's database, and may serve stale carts; give it the region's cluster settings, or stop it")
		}
	}
}

// watch reports whether the record has a new heartbeat, and if so marks it. It ignores errors, because other tasks report
// an outage and the next call tries again.
func (w *Watcher) watch() (found bool) {
	ctx, cancel := w.tasks.Scheduler().WithTimeout(w.tasks.Context(), Duration)
	defer cancel()
	encoded, err := w.store.Lease(ctx)
	if err != nil {
		w.hasRead = false // the heartbeats from before a long outage prove nothing
		return false
	}
	r := decodeRecord(encoded)
	found = w.hasRead && r.Last != w.last && r.Last.Number > 0
	w.last, w.hasRead = r.Last, true
	if !found {
		return false
	}
	w.mark.Number++
	r.Region = w.mark
	if marked, err := json.Marshal(r); err == nil {
		_, _ = w.store.SwapLease(ctx, encoded, marked)
	}
	return true
}
