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
	refusal bool

	position int // in Listener.waits, from 1; 0 where it is not there
	sweeps   int // that have found it. Unlike a clock, they do not blame the client for a pause of this process.
	excused  int // of them, because it was behind another answer
}

type waitKind int

const (
	forAnswer      waitKind = iota // ends with the server's WriteTimeout, or the handler's own deadline
	forSmallAnswer                 // ends after smallTimeout
	forHeaders                     // ends after the server's ReadHeaderTimeout
)

func (w *wait) lasts() bool { return w.sweeps > 1 }

// age returns how long the wait has taken at least, without an excuse.
func (w *wait) age() time.Duration { return time.Duration(w.sweeps-w.excused-1) * sweepEvery }

// begin notes a wait in the room that the caller has for it, until end.
func (l *Listener) begin(room *wait, w wait) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*room = w
	l.add(room)
}

func (l *Listener) end(w *wait) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(w)
}

// add notes a wait, under l.mu.
func (l *Listener) add(w *wait) {
	l.waits = append(l.waits, w)
	w.position = len(l.waits)
	if !l.sweeping {
		l.sweeping = true
		time.AfterFunc(sweepEvery, l.sweep)
	}
}

// remove forgets a wait if it is noted, under l.mu.
func (l *Listener) remove(w *wait) {
	if w.position == 0 {
		return
	}
	last := len(l.waits) - 1
	l.waits[last].position = w.position
	l.waits[w.position-1] = l.waits[last]
	l.waits, w.position = slices.Delete(l.waits, last, last+1), 0
	if w.lasts() {
		l.stall(w, -1)
	}
}

// stall counts a wait that lasts in or out, under l.mu.
func (l *Listener) stall(w *wait, by int) {
	w.conn.stalled += by
	if w.kind != forAnswer {
		w.conn.backlog += by
		w.conn.network.backlog += by
	}
	l.classify(w.conn)
}

// sweep closes the connections that are waited for too long, or at too high a cost. It comes again while any is waited for.
func (l *Listener) sweep() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var lasting []*wait
	for _, w := range slices.Backward(l.waits) { // remove fills a gap from the end
		if w.conn.gone {
			l.remove(w)
			continue
		}
		lasted := w.lasts()
		if w.sweeps++; !w.lasts() {
			continue
		}
		if lasting = append(lasting, w); !lasted {
			l.stall(w, 1)
		}
	}
	l.dropOverdue(lasting)
	l.stats.Unread = l.dropOverBudget(lasting)
	if l.sweeping = len(l.waits) > 0; l.sweeping {
		time.AfterFunc(sweepEvery, l.sweep)
	}
}

func (l *Listener) dropOverdue(lasting []*wait) {
	downloading := make(map[*conn]bool) // on a slow line, small answers queue behind large ones
	for _, w := range lasting {
		if w.kind == forAnswer {
			downloading[w.conn] = true
		}
	}
	for _, w := range lasting {
		switch {
		case w.kind == forSmallAnswer && downloading[w.conn]:
			w.excused++
		case w.kind == forHeaders && w.age() >= l.server.ReadHeaderTimeout,
			w.kind == forSmallAnswer && w.age() >= smallTimeout && !w.conn.proxy:
			l.drop(w.conn, &l.stats.TimedOut)
		}
	}
}

// dropOverBudget brings each network within its budget, and then all within theirs, so that nobody pays for the excess of
// another. It returns how many bytes are still held.
func (l *Listener) dropOverBudget(lasting []*wait) (total int) {
	byConn, byNetwork := make(map[*conn]int), make(map[*network]int)
	count := func(c *conn, bytes int) {
		byConn[c] += bytes
		byNetwork[c.network] += bytes
		total += bytes
	}
	for _, w := range lasting {
		if !w.conn.gone {
			count(w.conn, w.bytes)
		}
	}
	for _, over := range []func(*wait) bool{
		func(w *wait) bool { // one answer alone may be larger, or it could never be had
			return !w.conn.proxy && byNetwork[w.conn.network] > max(l.options.UnreadPerNetwork, w.bytes)
		},
		func(*wait) bool { return total > l.options.Unread },
	} {
		if !slices.ContainsFunc(lasting, over) {
			continue
		}
		slices.SortFunc(lasting, firstToGo)
		for _, w := range lasting {
			if over(w) {
				l.drop(w.conn, &l.stats.OverBudget)
				count(w.conn, -byConn[w.conn])
			}
		}
	}
	return total
}

// firstToGo puts refusals first, and then what has waited longest.
func firstToGo(a, b *wait) int {
	switch {
	case a.refusal == b.refusal:
		return cmp.Compare(b.sweeps, a.sweeps)
	case a.refusal:
		return -1
	}
	return 1
}
