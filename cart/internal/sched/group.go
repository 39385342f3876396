package sched

import (
	"context"
	"sync"
	"time"
)

// Group is a set of background tasks that are stopped and joined together.
type Group struct {
	scheduler Scheduler
	ctx       context.Context
	cancel    context.CancelFunc

	mu      sync.Mutex
	running int
	done    chan struct{} // closed when the last task returns; nil before Stop
}

// NewGroup returns an empty Group that runs its tasks on s.
func NewGroup(s Scheduler) *Group {
	ctx, cancel := context.WithCancel(context.Background())
	return &Group{scheduler: s, ctx: ctx, cancel: cancel}
}

// Scheduler returns the scheduler that the tasks run on.
func (g *Group) Scheduler() Scheduler { return g.scheduler }

// Context returns a context that Stop cancels.
func (g *Group) Context() context.Context { return g.ctx }

// Stopping reports whether Stop has been called.
func (g *Group) Stopping() bool { return g.ctx.Err() != nil }

// Go starts a task. Tasks may start further tasks, even while the group is stopping.
func (g *Group) Go(task func()) {
	g.mu.Lock()
	g.running++
	g.mu.Unlock()
	g.scheduler.Go(func() {
		task()
		g.mu.Lock()
		defer g.mu.Unlock()
		g.running--
		awaited := g.done != nil && !Closed(g.done)
		if g.running == 0 && awaited {
			close(g.done)
		}
	})
}

// Sleep waits for d or until the group is stopping. It reports whether the caller should carry on.
func (g *Group) Sleep(d time.Duration) bool { return g.SleepUnless(nil, d) }

// SleepUnless is like Sleep, but also returns when wake is closed.
func (g *Group) SleepUnless(wake <-chan struct{}, d time.Duration) bool {
	timeout, stop := g.scheduler.After(d)
	g.scheduler.Wait(timeout, wake, g.ctx.Done())
	stop()
	return !g.Stopping()
}

// Stop cancels the group's context and waits for all tasks to return.
func (g *Group) Stop() {
	g.cancel()
	done := make(chan struct{})
	g.mu.Lock()
	if g.running == 0 {
		close(done)
	}
	g.done = done
	g.mu.Unlock()
	g.scheduler.Wait(done, nil, nil)
}
