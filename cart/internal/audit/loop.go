package audit

import (
	"context"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	passEvery = 24 * time.Hour

	// startDelay lets a new node find its peers and regions first.
	startDelay = 3 * time.Second
	// checkEvery is how often a node checks whether it has become the coordinator.
	checkEvery = time.Second
	// syncEvery is how often the coordinator saves its progress, or reads the bookmark if it has made none.
	syncEvery = 10 * time.Second
	// saveAgeEvery is how often it saves the bookmark between passes, so that uptime counts even if the clock is stuck.
	saveAgeEvery = 10 * time.Minute
	// standBy is how long a node leaves a pass to another node that has advanced it.
	standBy = 3 * syncEvery
	// joinWait is how long a periodic pass waits for Options.Joined.
	joinWait = 20 * time.Second

	syncTimeout     = 10 * time.Second
	lastSyncTimeout = 500 * time.Millisecond // when the node stops

	maxErrorLength = 300 // characters in Pass.Error
)

// loop is the state of [Auditor.Run]. Times are in elapsed nanoseconds.
type loop struct {
	*Auditor
	walker walker

	mark   store.Bookmark // as last read or saved
	record record
	loaded bool // mark was read since this node became the coordinator
	dirty  bool // record has progress that mark lacks

	began    int64 // when the newest pass began
	savedAt  int64
	nextSync int64
	nextStep int64
	joined   int64 // when Options.Joined was last true, or the loop started
}

// Run audits whenever this node is the coordinator and a pass is due. It returns when the task group stops.
func (a *Auditor) Run() {
	l := loop{Auditor: a, walker: walker{o: &a.o}, savedAt: a.o.Clock.Elapsed(), joined: a.o.Clock.Elapsed()}
	wake, delay := a.wake.Next(), startDelay
	if a.changed.Load() {
		delay = 0
	}
	for a.o.Tasks.SleepUnless(wake, delay) {
		wake = a.wake.Next()
		delay = l.turn()
	}
	l.resign(context.WithoutCancel(a.o.Tasks.Context()), lastSyncTimeout)
}

// turn does the work that is due, and returns the time until the next turn.
func (l *loop) turn() time.Duration {
	joined := l.o.Joined()
	if joined {
		l.joined = l.o.Clock.Elapsed()
	}
	if !l.o.Coordinates() {
		l.resign(l.o.Tasks.Context(), syncTimeout)
		return checkEvery
	}
	changed := l.changed.Swap(false)
	if changed || l.o.Clock.Elapsed() >= l.nextSync {
		l.sync()
	}
	if !l.loaded {
		return checkEvery
	}
	settled := joined || l.o.Clock.Elapsed()-l.joined >= int64(joinWait)
	if settled && l.due() {
		l.record.begin(l.now())
		l.began, l.dirty, l.walker = l.o.Clock.Elapsed(), true, walker{o: &l.o}
	}
	delay := checkEvery
	if l.mayStep(settled) {
		if l.o.Clock.Elapsed() >= l.nextStep {
			l.step()
		}
		delay = min(delay, time.Duration(max(0, l.nextStep-l.o.Clock.Elapsed())))
	}
	l.show(l.record, coordinator)
	return delay
}

// mayStep reports whether the current pass can go on. A periodic pass waits until the node has joined and the
// region is filled.
func (l *loop) mayStep(settled bool) bool {
	p := &l.record.Current
	switch {
	case !l.proceeds(p):
		return false
	case p.Requested:
		return true
	}
	return settled && !l.o.Filling()
}

// due reports whether a periodic pass is to begin.
func (l *loop) due() bool {
	r := &l.record
	switch {
	case l.o.Rate == 0, r.Current.Requested:
		return false
	case r.newest().Number == 0, r.Mixed:
		return true
	}
	return r.Current.Number == 0 && l.o.Clock.Elapsed()-l.began >= int64(passEvery)
}

// step audits the next range, and ends the pass after the last one.
func (l *loop) step() {
	p, start := &l.record.Current, l.o.Clock.Elapsed()
	before, rate := *p, l.rateOf(p)
	cost, err := l.walker.advance(p, rate)
	l.carts.Add(p.Carts - before.Carts)
	l.repaired.Add(p.Repaired - before.Repaired)
	l.dirty = true
	l.nextStep = start + int64(cost)*int64(time.Second)/int64(rate)
	switch {
	case err == nil:
		p.Error = ""
	case l.o.Tasks.Stopping():
		return
	default:
		if p.Error == "" {
			l.o.Logger.Warn("cannot audit a range of carts; retrying", "error", err)
		}
		text := []rune(err.Error())
		p.Error = string(text[:min(len(text), maxErrorLength)])
		l.nextStep = max(l.nextStep, l.o.Clock.Elapsed()+int64(l.walker.retryDelay()))
	}
	if p.After != rules.LastID {
		return
	}
	p.Ended, p.Rate = l.now(), rate
	l.o.Logger.Info("audit completed", "carts", p.Carts, "repaired", p.Repaired, "queued", p.Queued, "left_out", p.LeftOut)
	l.record.Last, l.record.Current = *p, Pass{}
	l.sync()
}

// sync saves the progress, or else reads the bookmark. The store logs its own errors.
func (l *loop) sync() {
	ctx, cancel := l.o.Tasks.Scheduler().WithTimeout(l.o.Tasks.Context(), syncTimeout)
	defer cancel()
	now := l.o.Clock.Elapsed()
	l.nextSync = now + int64(syncEvery)
	ageIsDue := l.countsAge() && now-l.savedAt >= int64(saveAgeEvery)
	needsSave := l.dirty || ageIsDue
	if l.loaded && needsSave {
		saved, err := l.save(ctx)
		if saved || err != nil {
			return
		}
	}
	if mark, err := l.o.Bookmarks.Bookmark(ctx, bookmarkName); err == nil {
		l.adopt(mark)
	}
}

// countsAge reports whether the time since the newest pass began matters.
func (l *loop) countsAge() bool { return l.o.Rate > 0 && l.record.newest().Number != 0 }

func (l *loop) save(ctx context.Context) (saved bool, err error) {
	now := l.o.Clock.Elapsed()
	l.record.Saved, l.record.Age = l.now(), time.Duration(now-l.began)
	mark, saved, err := l.record.swap(ctx, l.o.Bookmarks, l.mark)
	if saved && err == nil {
		l.mark, l.dirty, l.savedAt = mark, false, now
	}
	return saved, err
}

// adopt continues from a stored bookmark, and drops any unsaved progress.
func (l *loop) adopt(mark store.Bookmark) {
	now, stored := l.o.Clock.Elapsed(), decodeRecord(mark.Value)
	switch {
	case !stored.newest().is(l.record.newest()):
		l.began, l.nextStep, l.walker = now-int64(stored.ageAt(l.now())), now, walker{o: &l.o}
		samePeriodicPass := !stored.Current.Requested && stored.Current.Number == l.record.newest().Number
		beganElsewhereToo := l.loaded && l.dirty && samePeriodicPass
		if beganElsewhereToo {
			l.nextStep = now + int64(standBy)
		}
	case l.loaded && stored.Current.After != decodeRecord(l.mark.Value).Current.After:
		l.nextStep = now + int64(standBy)
	}
	l.mark, l.record, l.loaded, l.dirty = mark, stored, true, false
}

// resign leaves the progress to the next coordinator. If that fails, it repeats a few seconds of work.
func (l *loop) resign(ctx context.Context, timeout time.Duration) {
	l.nextSync = 0
	if !l.loaded {
		return
	}
	if l.dirty || l.countsAge() {
		ctx, cancel := l.o.Tasks.Scheduler().WithTimeout(ctx, timeout)
		defer cancel()
		_, _ = l.save(ctx)
	}
	l.loaded = false
	l.show(l.record, bystander)
}
