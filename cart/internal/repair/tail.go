package repair

import (
	"maps"
	"slices"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	// IdleLogEvery is the interval at which the change log is read while nothing happens.
	IdleLogEvery = 2 * time.Second
	// LogActiveFor is how long after the last entry or repair the log is still read at every probe.
	LogActiveFor = 10 * time.Second
	// StandaloneLogEvery follows an empty page on a standalone node, which rarely finds entries other than its own.
	StandaloneLogEvery = 5 * time.Second
	// logOutageAfter is how long a coordinator may fail to read the log before another node takes over.
	logOutageAfter = 5 * time.Second
	// logRefreshPause follows each batch of refreshes. It is short because readers see stale carts meanwhile.
	logRefreshPause = 10 * time.Millisecond
)

// logReader is the repair with a change log.
type logReader struct {
	*Job
	tail        tail
	recheck     recheck
	incarnation int64 // of the store at the last step
}

func newLogReader(j *Job) *logReader {
	now := j.Clock.Elapsed()
	return &logReader{Job: j, tail: tail{Job: j, activeAt: now, readAt: now, busy: make(map[rules.ID]loggedChange)}, recheck: recheck{Job: j}}
}

// run keeps the carts in memory up to date with the store, until the cluster needs the full index or the tasks stop.
func (l *logReader) run() {
	l.carts.SetPartialIndex(true)
	defer l.carts.SetPartialIndex(false)
	defer l.Rollbacks.Following.Store(false)
	defer l.Peers.SetLogReadable(true)
	for l.UsesLog() && !l.Tasks.Stopping() {
		wake := l.wake.Next()
		more := l.readLog()
		hurry := false
		if l.tail.position != nil && !l.tail.failing {
			hurry = l.recheck.step()
		}
		l.advanceRecovery()
		if hurry || more {
			continue
		}
		probeDue := l.Store.AwaitProbe(wake)
		if probeDue && l.Clock.Elapsed() < l.tail.due {
			l.Store.ProbeFails() // to learn of a new incarnation
		}
	}
}

// readLog reads a page of the log if that is due, and restarts the recheck if entries or commits may have been lost. It reports
// whether more entries follow.
func (l *logReader) readLog() (more bool) {
	t := &l.tail
	if l.readWanted.Swap(false) {
		t.due = 0
		t.activeAt = l.Clock.Elapsed()
	}
	first := t.position == nil
	page, read := t.step()
	if read {
		l.Rollbacks.Following.Store(true)
	}
	if page.Gap && l.recalling.CompareAndSwap(false, true) {
		l.Tasks.Go(l.recallErasures)
	}
	if read || t.failing {
		l.Store.Down.Store(t.failing)
	}
	outage := t.failing && l.Clock.Elapsed()-t.readAt >= int64(logOutageAfter)
	l.Peers.SetLogReadable(!outage)

	was := l.incarnation
	l.incarnation = l.Store.Incarnation()
	newIncarnation := l.incarnation != was
	restarted := newIncarnation && was != 0
	missedEntries := page.Gap && !first
	if page.Rewound || missedEntries || restarted {
		l.Rollbacks.NoteRewind()
	}
	if page.Rewound {
		l.recoverFromRewind()
	}
	wanted := l.compareWanted.Swap(false)
	if wanted || page.Rewound || page.Gap || newIncarnation {
		l.recheck.restart(urgent)
	}
	return page.More
}

// tail reads the change log, and refreshes the resident carts that lack a logged change. It thereby finds the changes
// whose deltas never arrived, because a link was down or because only the database has them.
type tail struct {
	*Job
	position store.LogPosition // nil until the log has been read
	pager    source.Pager
	due      int64                     // when to read next, in elapsed nanoseconds
	activeAt int64                     // when there were last entries or a repair, in elapsed nanoseconds
	readAt   int64                     // when the last successful read began, in elapsed nanoseconds
	failing  bool                      // the last read failed
	busy     map[rules.ID]loggedChange // of the carts that were being read from the store, perhaps too early
}

// loggedChange is a cart's last entry in the change log.
type loggedChange struct {
	version uint64
	// refreshed means that the entry has caused a refresh. If the cart still lacks the version afterward, the store may
	// have returned an earlier state, so it is read once more. It may also have a later one, so there is no third read.
	refreshed bool
}

// step reads and applies one page of the log if that is due. read reports whether it did.
func (t *tail) step() (page store.LogPage, read bool) {
	began := t.Clock.Elapsed()
	if began < t.due {
		return page, false
	}
	page, err := t.Store.Log.Changes(t.Tasks.Context(), t.position, t.pager.Limit(source.MaxVersionPage))
	t.pager.Adapt(err, page.More, time.Duration(t.Clock.Elapsed()-began))
	if err != nil {
		if !t.failing && !t.Tasks.Stopping() {
			t.Log.Warn("cannot read the change log; retrying", "error", err)
		}
		t.failing = true
		return store.LogPage{}, false
	}
	t.position = page.Next
	t.readAt = began
	t.failing = false
	if len(page.Changes) > 0 {
		t.activeAt = began
		t.logged.Notify()
	}
	t.apply(page.Changes)
	activeFor, idleEvery := LogActiveFor, IdleLogEvery
	if !t.Mode.Clustered() {
		activeFor, idleEvery = 0, StandaloneLogEvery
	}
	t.due = 0
	caughtUp := len(t.busy) == 0 && !page.More
	if caughtUp && began-t.activeAt > int64(activeFor) {
		t.due = began + int64(idleEvery-source.ProbeEvery/2) // so that jitter does not cost a whole further probe
	}
	return page, true
}

// apply checks the last entry of each cart, including the carts that were busy at the previous call.
func (t *tail) apply(entries []store.StoredVersion) {
	logged := t.busy
	t.busy = make(map[rules.ID]loggedChange)
	for _, e := range entries {
		if t.carts.NoteLogged(e) {
			logged[e.ID] = loggedChange{version: e.Version}
		}
	}
	refreshed := 0
	for _, id := range slices.SortedFunc(maps.Keys(logged), source.CompareIDs) {
		if !t.check(id, logged[id]) {
			continue
		}
		refreshed++
		if refreshed%source.RefreshBatch == 0 && !t.Tasks.Sleep(logRefreshPause) {
			return
		}
	}
}

// check starts refreshing a resident cart unless it is known to include the logged version, and reports whether it did.
func (t *tail) check(id rules.ID, change loggedChange) (refreshes bool) {
	started, busy := t.carts.CatchUp(id, change.version)
	switch {
	case busy:
		t.busy[id] = change
	case started && !change.refreshed:
		t.busy[id] = loggedChange{version: change.version, refreshed: true}
	}
	return started
}

// recallErasures remembers the erasures that the tail has not seen, because it has just started or found a gap.
func (j *Job) recallErasures() {
	defer j.recalling.Store(false)
	var pager source.Pager
	var after store.LogPosition
	for {
		began, pause := j.Clock.Elapsed(), source.RefreshPause
		ids, next, err := j.Store.Log.Erasures(j.Tasks.Context(), after, pager.Limit(source.MaxVersionPage))
		const full = true // only the last page is not, and the loop ends there
		pager.Adapt(err, full, time.Duration(j.Clock.Elapsed()-began))
		for _, id := range ids {
			j.carts.RememberErasure(id)
		}
		switch {
		case err != nil: // the tail reports an outage
			pause = ScanRetry
		case len(next) == 0:
			return
		default:
			after = next
		}
		if !j.Tasks.Sleep(pause) {
			return
		}
	}
}
