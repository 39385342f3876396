package edge

import (
	"cmp"
	"slices"
	"time"
)

const (
	// sweepEvery is the interval between sweeps. A wait is stalled, and counts against the budgets, once two sweeps
	// have seen it.
	sweepEvery = 50 * time.Millisecond
	// smallTimeout is how long a small response may wait for its client. It can be short, because any client that reads
	// at all has buffer space for such a response.
	smallTimeout = 2 * time.Second
)

// wait represents memory that the server holds until a client reads a response or finishes sending request headers.
type wait struct {
	conn    *conn
	kind    waitKind
	bytes   int
	isError bool

	position int // index in Listener.waits plus 1; 0 if not registered
	sweeps   int // sweeps that have seen it; unlike a clock, this does not count pauses of this process
	excused  int // sweeps during which it was queued behind a larger response
}

type waitKind int

const (
	forResponse      waitKind = iota // limited by the server's WriteTimeout, or the handler's own deadline
	forSmallResponse                 // limited by smallTimeout
	forHeaders                       // limited by the server's ReadHeaderTimeout
)

func (w *wait) isStalled() bool { return w.sweeps > 1 }

// age returns a lower bound on the duration of the wait, not counting the time that it was queued behind a larger
// response.
func (w *wait) age() time.Duration { return time.Duration(w.sweeps-w.excused-1) * sweepEvery }

// begin copies w into slot and registers it until end is called. The caller provides slot to avoid an allocation.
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

// addLocked registers w and schedules a sweep if none is pending. l.mu must be held.
func (l *Listener) addLocked(w *wait) {
	l.waits = append(l.waits, w)
	w.position = len(l.waits)
	if !l.sweeping {
		l.sweeping = true
		time.AfterFunc(sweepEvery, l.sweep)
	}
}

// removeLocked unregisters w. It does nothing if w is not registered. l.mu must be held.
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

// countStalledLocked updates the counters of w's connection and network. The argument by is 1 when w becomes stalled,
// and -1 when a stalled w ends. l.mu must be held.
func (l *Listener) countStalledLocked(w *wait, by int) {
	w.conn.stalled += by
	if w.kind != forResponse {
		w.conn.backlog += by
		w.conn.network.backlog += by
	}
	l.classifyLocked(w.conn)
}

// sweep closes the connections whose waits are overdue or exceed a memory budget. It reschedules itself as long as any
// wait is registered.
func (l *Listener) sweep() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var stalled []*wait
	for _, w := range slices.Backward(l.waits) { // backward, because removeLocked moves the last wait into the gap
		if w.conn.released {
			l.removeLocked(w)
			continue
		}
		wasStalled := w.isStalled()
		w.sweeps++
		if !w.isStalled() {
			continue
		}
		stalled = append(stalled, w)
		if !wasStalled {
			l.countStalledLocked(w, 1)
		}
	}
	l.dropOverdueLocked(stalled)
	l.stats.Unread = l.dropOverBudgetLocked(stalled)
	l.sweeping = len(l.waits) > 0
	if l.sweeping {
		time.AfterFunc(sweepEvery, l.sweep)
	}
}

func (l *Listener) dropOverdueLocked(stalled []*wait) {
	downloading := make(map[*conn]bool) // on a slow link, small responses queue behind large ones
	for _, w := range stalled {
		if w.kind == forResponse {
			downloading[w.conn] = true
		}
	}
	for _, w := range stalled {
		headersOverdue := w.kind == forHeaders && w.age() >= l.server.ReadHeaderTimeout
		responseOverdue := w.kind == forSmallResponse && w.age() >= smallTimeout && !w.conn.proxy
		switch {
		case w.kind == forSmallResponse && downloading[w.conn]:
			w.excused++
		case headersOverdue, responseOverdue:
			l.dropLocked(w.conn, &l.stats.TimedOut)
		}
	}
}

// dropOverBudgetLocked closes connections until the stalled waits fit the memory budgets, and returns the bytes that
// they still hold. It enforces the per-network budget before the total one, so that one network's excess does not cost
// another network its connections. l.mu must be held.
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
		func(w *wait) bool { // a single response may exceed the budget, or it could never be delivered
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

// dropOrder sorts waits in the order in which their connections are closed: error responses first, then the longest
// waits.
func dropOrder(resp, b *wait) int {
	switch {
	case resp.isError == b.isError:
		return cmp.Compare(b.sweeps, resp.sweeps)
	case resp.isError:
		return -1
	}
	return 1
}
