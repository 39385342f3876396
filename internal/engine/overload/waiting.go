package overload

import (
	"sync"
	"sync/atomic"
	"time"
)

// Limits on deferred requests, beyond which they are refused. A request must have time left to send its body.
const (
	maxWaiting = 20_000
	maxWait    = 5 * time.Second
)

// waitingRoom holds deferred requests in the order of their arrival. The zero value is closed, and so holds none.
type waitingRoom struct {
	open atomic.Bool // changes under mu

	mu      sync.Mutex
	waiters []waiter
}

type waiter struct {
	since    time.Time
	admitted chan bool
}

// wait blocks while the room is open, until the request is released or refused.
func (r *waitingRoom) wait() (admitted bool) {
	if !r.open.Load() {
		return true
	}
	w := waiter{time.Now(), make(chan bool, 1)}
	r.mu.Lock()
	switch {
	case !r.open.Load():
		w.admitted <- true
	case len(r.waiters) >= maxWaiting:
		w.admitted <- false
	default:
		r.waiters = append(r.waiters, w)
	}
	r.mu.Unlock()
	return <-w.admitted
}

func (r *waitingRoom) len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.waiters)
}

// release opens the room, and ends the wait of up to n requests with the given result.
func (r *waitingRoom) release(n int, admitted bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open.Store(true)
	r.releaseLocked(n, admitted, now)
}

// close ends the wait of all requests with the given result, and lets later ones pass.
func (r *waitingRoom) close(admitted bool, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.open.Store(false)
	r.releaseLocked(len(r.waiters), admitted, now)
	r.waiters = nil
}

// releaseLocked ends the wait of up to n requests. It also refuses those that have waited too long.
func (r *waitingRoom) releaseLocked(n int, admitted bool, now time.Time) {
	for len(r.waiters) > 0 {
		w := r.waiters[0]
		switch {
		case now.Sub(w.since) >= maxWait:
			w.admitted <- false
		case n > 0:
			w.admitted <- admitted
			n--
		default:
			return
		}
		r.waiters = r.waiters[1:]
	}
}
