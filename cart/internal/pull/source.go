package pull

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/retry"
	"cartd/internal/base/slots"
)

const (
	// A region's log is read every busyInterval, or every roundInterval once it has had no entries for idleAfter.
	busyInterval  = 5 * time.Second
	roundInterval = 10 * time.Second
	idleAfter     = time.Minute

	// After a loss, the log is read every eagerInterval for eagerTime. A lost change may be saved in the remote region
	// only after the first read, and repair of unsaved changes may then miss it too.
	eagerInterval = time.Second
	eagerTime     = 10 * time.Second

	minRetryDelay = 100 * time.Millisecond
	maxRetryDelay = 2 * time.Second
	// outageTime is how long pulls must fail before that is logged.
	outageTime = 10 * time.Second
)

// errSuperseded means that the bookmark cannot be advanced, because another coordinator has done so or because the
// store may have lost the work.
var errSuperseded = errors.New("the bookmark or the database has changed")

// conditions are the inputs whose change means that the store may lack changes of a region.
type conditions struct {
	losses  uint64
	rewinds int64
	usesLog bool
}

// source is the task that pulls from one remote region while this node is the coordinator.
type source struct {
	*copier
	stop context.CancelFunc
	wake sched.Signal

	// Puller.mu guards these.
	latest      conditions
	reachable   bool
	unlogged    bool // nodes have written without logging since the bookmark was last deleted
	stopped     bool
	compared    int  // a copy of progress.compared, or -1 until the bookmark has been read
	caughtUp    bool // no change is known to be missing, apart from rejected carts
	status      Status
	pulledAtErr int64 // the value of pulled when status.Err was set

	// Only run uses the rest.
	seen     conditions
	loaded   bool // the next four are valid
	bookmark store.Bookmark
	progress progress
	window   window
	retries  retries

	behind     bool // the log must be read to its end, and all entries checked
	eagerUntil time.Duration
	busyUntil  time.Duration
	nextRound  time.Duration

	failingSince time.Duration // 0 while pulls succeed
	outageLogged bool
}

// run pulls until ctx ends.
func (s *source) run(ctx context.Context) {
	scheduler := s.o.Tasks.Scheduler()
	backoff := retry.Backoff{Min: minRetryDelay, Max: maxRetryDelay}
	for ctx.Err() == nil {
		wake := s.wake.Next()
		pause, err := s.step(ctx)
		if ctx.Err() != nil {
			return
		}
		s.record(err)
		if err == nil || errors.Is(err, ErrUnreachable) {
			backoff.Reset()
		} else {
			pause = backoff.Next()
		}
		if pause > 0 {
			timeout, stop := scheduler.After(pause)
			scheduler.Wait(timeout, wake, ctx.Done())
			stop()
		}
	}
}

// step reads the log if that is due, and compares one page of an open full pass or of the rejected slots. It returns the
// time until the next step.
func (s *source) step(ctx context.Context) (pause time.Duration, _ error) {
	s.mu.Lock()
	latest, reachable, unlogged := s.latest, s.reachable, s.unlogged || !s.latest.usesLog
	s.unlogged = false
	s.mu.Unlock()
	if latest != s.seen {
		s.loaded = s.loaded && latest.rewinds == s.seen.rewinds
		s.seen, s.behind = latest, true
	}
	err := s.load(ctx)
	staleBookmark := unlogged && s.bookmark.Value != nil
	if err == nil && staleBookmark {
		if err = s.swap(ctx, nil); err == nil {
			s.restart()
		}
	}
	switch {
	case err != nil:
		s.mu.Lock()
		s.unlogged = s.unlogged || unlogged
		s.mu.Unlock()
		return 0, err
	case !latest.usesLog:
		return roundInterval, nil
	case !reachable:
		return roundInterval, ErrUnreachable
	}
	if s.behind || s.now() >= s.nextRound {
		if err := s.round(ctx); err != nil {
			return 0, err
		}
	}
	if s.progress.passing {
		return 0, s.continuePass(ctx)
	}
	if s.retryIsDue() {
		return 0, s.continueRetry(ctx)
	}
	return s.nextRound - s.now(), nil
}

// load reads the bookmark, and starts over from it unless it is the one that this task left.
func (s *source) load(ctx context.Context) error {
	b, err := s.o.Store.Bookmark(ctx, bookmarkName(s.region))
	if err != nil {
		return err
	}
	unchanged := s.loaded && b.Server == s.bookmark.Server && bytes.Equal(b.Value, s.bookmark.Value)
	if !unchanged {
		s.bookmark, s.loaded = b, true
		s.restart()
	}
	return nil
}

// restart forgets all progress that the bookmark does not record.
func (s *source) restart() {
	s.progress = decodeProgress(s.bookmark.Value)
	s.window, s.behind = window{head: s.progress.position}, true
	s.retries = retries{delay: retry.Backoff{Min: eagerInterval, Max: maxRejectedDelay}}
	s.publish()
}

func (s *source) swap(ctx context.Context, value []byte) error {
	if s.o.Rewinds() != s.seen.rewinds { // a restore can keep both the server and the bookmark's value
		return errSuperseded
	}
	next, swapped, err := s.o.Store.SwapBookmark(ctx, s.bookmark, value)
	switch {
	case err != nil:
		return err
	case !swapped:
		s.loaded = false
		return errSuperseded
	}
	s.bookmark = next
	return nil
}

// advance saves p in the bookmark, unless nothing has changed.
func (s *source) advance(ctx context.Context, p progress) error {
	if value := p.encode(); !bytes.Equal(value, s.bookmark.Value) {
		if err := s.swap(ctx, value); err != nil {
			return err
		}
	}
	s.progress = p
	return nil
}

// round reads the log to its end, and checks the entries that are due.
func (s *source) round(ctx context.Context) error {
	eager := s.behind || s.now() < s.eagerUntil
	for more := true; more; {
		page, err := s.readLog(ctx, s.window.head)
		if err != nil {
			return err
		}
		more = page.More
		if page.Gap {
			if err := s.startPass(ctx, page.Next); err != nil {
				return err
			}
			break
		}
		if len(page.Changes) > 0 {
			s.busyUntil = s.now() + idleAfter
		}
		s.window.add(page, s.now())
		if all := eager || s.window.full(); all || !more {
			if err := s.check(ctx, all); err != nil {
				return err
			}
		}
	}
	now := s.now()
	if s.behind {
		s.behind, s.eagerUntil = false, now+eagerTime
	}
	switch {
	case now < s.eagerUntil:
		s.nextRound = now + eagerInterval
	case now < s.busyUntil:
		s.nextRound = now + busyInterval
	default:
		s.nextRound = now + roundInterval
	}
	s.mu.Lock()
	s.status.LastPull = s.o.Wall()
	s.mu.Unlock()
	return nil
}

// check copies the carts of the window that are due, or all of them, and advances the bookmark.
func (s *source) check(ctx context.Context, all bool) error {
	for due := range slices.Chunk(s.window.due(s.now(), all), maxRows) {
		rejected, err := s.copyCarts(ctx, due, nil)
		if err != nil {
			return err
		}
		s.noteRejected(rejected)
		s.window.remove(due)
	}
	p := s.progress
	p.position = s.window.checked()
	return s.advance(ctx, p)
}

// startPass opens a full pass, which covers everything before position.
func (s *source) startPass(ctx context.Context, position store.LogPosition) error {
	reason := "the region's change log no longer reaches back to the last pull"
	if len(s.progress.position) == 0 {
		reason = "this database has no record of an earlier pull"
	}
	s.behind = true
	s.publish()
	p := s.progress
	p.position, p.passing, p.after = position, true, rules.ID{}
	if err := s.advance(ctx, p); err != nil {
		return err
	}
	s.window = window{head: position}
	s.publish()
	s.o.Logger.Info("comparing all carts with another region", "region", s.region, "reason", reason)
	return nil
}

// copyPage copies the first page of the carts in (after, last].
func (s *source) copyPage(ctx context.Context, after, last rules.ID) (copiedRange, error) {
	size := s.rangePages.size()
	c, took, err := s.copyRange(ctx, versionsRequest{after, last, size}, nil)
	s.rangePages.adapt(size, c.Examined == size, took, err)
	s.noteRejected(c.rejected)
	return c, err
}

func (s *source) continuePass(ctx context.Context) error {
	c, err := s.copyPage(ctx, s.progress.after, rules.LastID)
	if err == nil {
		err = s.advance(ctx, s.progress.passed(c.Reached))
	}
	if err == nil && !s.progress.passing {
		s.o.Logger.Info("compared all carts with another region", "region", s.region, "pulled", s.pulled.Load())
	}
	return err
}

// record publishes the outcome of a step, and logs the start and the end of an outage. The replicator logs unreachable
// regions.
func (s *source) record(err error) {
	switch {
	case errors.Is(err, ErrUnreachable):
		s.failingSince = 0
	case err == nil:
		if s.outageLogged {
			s.o.Logger.Info("pulling changes from another region again", "region", s.region)
		}
		s.failingSince, s.outageLogged = 0, false
	case s.failingSince == 0:
		s.failingSince = s.now()
	case !s.outageLogged && s.now()-s.failingSince >= outageTime:
		s.outageLogged = true
		s.o.Logger.Warn("cannot pull changes from another region; the node retries by itself; "+
			"if this persists, check the databases of both regions",
			"region", s.region, "error", err)
	}
	s.mu.Lock()
	s.status.Err = err
	s.pulledAtErr = s.pulled.Load()
	s.mu.Unlock()
	s.publish()
}

// currentErrLocked returns the error of the last step, unless it is outdated. The next step can take minutes.
func (s *source) currentErrLocked() error {
	reconnected := s.reachable && errors.Is(s.status.Err, ErrUnreachable)
	cartsArrive := s.pulled.Load() > s.pulledAtErr
	if reconnected || cartsArrive {
		return nil
	}
	return s.status.Err
}

// publish reports the progress to the replicator and to [Puller.Status].
func (s *source) publish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.loaded {
		s.compared = s.progress.compared
	}
	s.status.FullPass, s.status.PassSlots = s.progress.passing, slots.Of(s.progress.after)
	s.status.Rejected = max(s.retries.carts, s.progress.rejected.len())
	s.caughtUp = s.loaded && !s.behind && !s.progress.passing && s.latest == s.seen && !s.unlogged
	s.reportLocked()
}

// reportLocked ignores rejected carts. They may stay rejected for weeks, and new nodes wait for this report before they
// serve.
func (s *source) reportLocked() {
	active := !s.stopped && s.latest.usesLog
	if active && s.compared >= 0 {
		s.o.Regions.Pulled(s.region, s.latest.losses, s.compared, s.caughtUp)
	}
}

// updateLocked passes the current conditions to the task. It withdraws the report that the store is current at once,
// because the task may be waiting for a slow link or for the store.
func (s *source) updateLocked(c conditions, reachable bool) {
	changed := c != s.latest
	if changed || reachable != s.reachable {
		s.wake.Notify()
	}
	s.latest, s.reachable = c, reachable
	s.unlogged = s.unlogged || !c.usesLog
	if changed {
		s.caughtUp = false
		s.reportLocked()
	}
}

const (
	minPage   = 8
	firstPage = 128

	// A page grows only while its double would stay well within the default statement timeout of 2 s.
	fastPage = 500 * time.Millisecond
	slowPage = 1500 * time.Millisecond
)

// pager adapts the size of a page to the speed of the link and the databases. It is safe for concurrent use.
type pager struct {
	limit int
	next  atomic.Int64 // 0 before the first page
}

func (p *pager) size() int {
	if n := p.next.Load(); n > 0 {
		return int(n)
	}
	return firstPage
}

// adapt records the outcome of a page of the given size. A page that was not full says nothing about a larger one.
func (p *pager) adapt(size int, full bool, took time.Duration, err error) {
	switch {
	case err != nil, took > slowPage:
		p.next.Store(int64(max(size/2, minPage)))
	case full && took < fastPage:
		p.next.Store(int64(min(size*2, p.limit)))
	}
}
