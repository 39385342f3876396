package edge

import (
	"cmp"
	"slices"
	"time"
)

const (
	// sweepEvery is how often waits are looked at. One lasts, and is counted, when a second sweep finds it.
	sweepEvery = 50 * time.Millisecond
	// smallTimeout is how long a small answer may wait: any client that reads has room for it.
	smallTimeout = 2 * time.Second
)

// wait is memory that is held until a client does its part.
type wait struct {
	conn    *conn
	kind    waitKind
	bytes   int
	isError bool

	position int // in Listener.waits, from 1; 0 where it is not there
	sweeps   int // that have found it. Unlike a clock, they do not blame the client for a pause of this process.
	excused  int // of them, because it was behind another answer
}

type waitKind int

const (
	forResponse      waitKind = iota // ends with the server's WriteTimeout, or the handler's own deadline
	forSmallResponse                 // ends after smallTimeout
	forHeaders                       // ends after the server's ReadHeaderTimeout
)

func (w *wait) isStalled() bool { return w.sweeps > 1 }

// age returns how long the wait has taken at least, without an excuse.
func (w *wait) age() time.Duration { return time.Duration(w.sweeps-w.excused-1) * sweepEvery }

// begin notes a wait in the room that the caller has for it, until end.
func (l *Listener) begin(slot *wait, w wait) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*slot = w
	l.addLocked(slot)
}

func (l *Listener) end(w *wait) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removeLocked(w)
}

// add notes a wait, under l.mu.
func (l *Listener) addLocked(w *wait) {
	l.waits = append(l.waits, w)
	w.position = len(l.waits)
	if !l.sweeping {
		l.sweeping = true
		time.AfterFunc(sweepEvery, l.sweep)
	}
}

// remove forgets a wait if it is noted, under l.mu.
func (l *Listener) removeLocked(w *wait) {
	if w.position == 0 {
		return
	}
	last := len(l.waits) - 1
	l.waits[last].position = w.position
	l.waits[w.position-1] = l.waits[last]
	l.waits, w.position = slices.Delete(l.waits, last, last+1), 0
	if w.isStalled() {
		l.countStalledLocked(w, -1)
	}
}

// stall counts a wait that lasts in or out, under l.mu.
func (l *Listener) countStalledLocked(w *wait, by int) {
	w.conn.stalled += by
	if w.kind != forResponse {
		w.conn.backlog += by
		w.conn.network.backlog += by
	}
	l.classifyLocked(w.conn)
}

// sweep closes the connections that are waited for too long, or at too high a cost. It comes again while any is waited for.
func (l *Listener) sweep() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var stalled []*wait
	for _, w := range slices.Backward(l.waits) { // remove fills a gap from the end
		if w.conn.released {
			l.removeLocked(w)
			continue
		}
		wasStalled := w.isStalled()
		if w.sweeps++; !w.isStalled() {
			continue
		}
		if stalled = append(stalled, w); !wasStalled {
			l.countStalledLocked(w, 1)
		}
	}
	l.dropOverdueLocked(stalled)
	l.stats.Unread = l.dropOverBudgetLocked(stalled)
	if l.sweeping = len(l.waits) > 0; l.sweeping {
		time.AfterFunc(sweepEvery, l.sweep)
	}
}

func (l *Listener) dropOverdueLocked(stalled []*wait) {
	downloading := make(map[*conn]bool) // on a slow line, small answers queue behind large ones
	for _, w := range stalled {
		if w.kind == forResponse {
			downloading[w.conn] = true
		}
	}
	for _, w := range stalled {
		switch {
		case w.kind == forSmallResponse && downloading[w.conn]:
			w.excused++
		case w.kind == forHeaders && w.age() >= l.server.ReadHeaderTimeout,
			w.kind == forSmallResponse && w.age() >= smallTimeout && !w.conn.proxy:
			l.dropLocked(w.conn, &l.stats.TimedOut)
		}
	}
}

// dropOverBudget brings each network within its budget, and then all within theirs, so that nobody pays for the excess of
// another. It returns how many bytes are still held.
func (l *Listener) dropOverBudgetLocked(stalled []*wait) (total int) {
	byConn, byNetwork := make(map[*conn]int), make(map[*network]int)
	count := func(c *conn, bytes int) {
		byConn[c] += bytes
		byNetwork[c.network] += bytes
		total += bytes
	}
	for _, w := range stalled {
		if !w.conn.released {
			count(w.conn, w.bytes)
		}
	}
	for _, over := range []func(*wait) bool{
		func(w *wait) bool { // one answer alone may be larger, or it could never be had
			return !w.conn.proxy && byNetwork[w.conn.network] > max(l.options.UnreadPerNetwork, w.bytes)
		},
		func(*wait) bool { return total > l.options.Unread },
	} {
		if !slices.ContainsFunc(stalled, over) {
			continue
		}
		slices.SortFunc(stalled, dropOrder)
		for _, w := range stalled {
			if over(w) {
				l.dropLocked(w.conn, &l.stats.OverBudget)
				count(w.conn, -byConn[w.conn])
			}
		}
	}
	return total
}

// firstToGo puts refusals first, and then what has waited longest.
func dropOrder(resp, b *wait) int {
	switch {
	case resp.isError == b.isError:
		return cmp.Compare(b.sweeps, resp.sweeps)
	case resp.isError:
		return -1
	}
	return 1
}
