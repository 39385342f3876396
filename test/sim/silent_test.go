package sim

import (
	"time"

	"cartd/cart/store"
)

// oftenSilent is the value of FAULT that ends every run in log mode with silent writes.
const oftenSilent = "silent writes"

// eagerPullTime is how long after a loss a pull checks entries as soon as it reads them. It mirrors package pull.
const eagerPullTime = 10 * time.Second

// writeSilently writes to all carts at once, straight to a database, while the nodes replicate nothing. No node notices a
// loss and no later write makes up for it, so only the change logs can show these writes to the other owners. The commits
// wait for locks, so that they end out of order. A server may restart soon after, which makes its region's pull resume
// from the bookmark.
func (w *world) writeSilently() {
	restarts := len(w.regions) > 1 && (w.often.has(oftenSilent) || w.rand.IntN(2) == 0)
	if restarts {
		w.sleep(eagerPullTime, nil)
	}
	w.trace("the nodes replicate nothing")
	w.silent = true
	r, left := w.anyRegion(), 0
	for _, s := range w.check.subjects {
		owners := r.owners(s.id)
		if s.erasing || len(s.shown) == 0 || len(owners) == 0 {
			continue
		}
		n := owners[w.rand.IntN(len(owners))]
		left++
		w.start(nil, "silent write", func() {
			a := &response{}
			w.serveDirectly(n, &request{session: "probe", subject: s, kind: toWrite, steps: []command{{add, "A", 1}}, want: store.Database}, a)
			left--
			if a.err == nil {
				w.count["silent writes"]++
			}
		})
	}
	w.until(time.Minute, func() bool { return left == 0 })
	w.silent = false
	w.trace("the nodes replicate again")
	if restarts {
		w.sleep(time.Duration(w.rand.Int64N(int64(8*time.Second))), nil)
		d := w.regions[(r.number+1)%len(w.regions)].database
		w.trace("%s restarts", d.name)
		d.restart()
	}
}

// Cross passes a delta on, unless the nodes are silent.
func (r replicator) Cross(id [16]byte, delta []byte, durable bool, held func(uint64)) {
	if !r.node.world.silent {
		r.Core.Cross(id, delta, durable, held)
	}
}

// Spread is like Cross.
func (r replicator) Spread(id [16]byte, state []byte, held func(uint64)) {
	if !r.node.world.silent {
		r.Core.Spread(id, state, held)
	}
}

// Mark is like Cross.
func (r replicator) Mark(id [16]byte, mark []byte) {
	if !r.node.world.silent {
		r.Core.Mark(id, mark)
	}
}

// Resend is like Cross.
func (r replicator) Resend(id [16]byte, spread bool) (queued bool) {
	return r.node.world.silent || r.Core.Resend(id, spread)
}
