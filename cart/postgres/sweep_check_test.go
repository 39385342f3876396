package postgres

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// cartHistory is what a sweep knows about a cart without reading its rows.
type cartHistory struct {
	attempted []*crdt.Delta // all changes that were passed to Commit
	saved     []*crdt.Delta // those whose commit succeeded
	logged    uint64        // the latest version in the change log
	failing   bool          // the server rejects the cart's row
}

func (h *cartHistory) recordAttempt(c store.Change) { h.attempted = append(h.attempted, contentOf(c)) }

func (h *cartHistory) recordSaved(c store.Change) {
	h.recordAttempt(c)
	h.saved = append(h.saved, contentOf(c))
}

func contentOf(c store.Change) *crdt.Delta {
	if c.State != nil {
		return &crdt.Delta{State: *c.State}
	}
	return c.Delta
}

// includes reports whether a join with part leaves whole unchanged.
func includes(whole, part *crdt.State) bool {
	return bytes.Equal(crdt.AppendState(nil, whole), crdt.AppendState(nil, crdt.Join(whole, part)))
}

func (r *sweepRun) ids() []rules.ID { return slices.Collect(maps.Keys(r.carts)) }

// check compares the stored carts with their histories and with the change log. It returns their rows.
func (r *sweepRun) check() map[rules.ID]row {
	r.followLog()
	rows, err := r.rival.rowsOf(background, r.ids()...)
	r.must(err)

	for id, cart := range r.carts {
		loaded, _, err := rows[id].load(id) // fails if no change is applicable yet
		got := cmp.Or(loaded, new(crdt.State))

		least, _ := stored.Apply(new(crdt.State), cart.saved)
		if !includes(got, least) {
			r.Fatalf("lost change: cart %d is %+v with error %v, want at least %+v", id[0], got, err, least)
		}

		most, _ := stored.Apply(new(crdt.State), cart.attempted)
		if !includes(most, got) {
			r.Fatalf("extra change: cart %d is %+v, want at most %+v", id[0], got, most)
		}

		if snapshot := rows[id].state; snapshot != nil && cart.logged != store.VersionHash(id, snapshot) {
			r.Fatalf("the change log lacks the latest version of cart %d", id[0])
		}
	}
	return rows
}

func (r *sweepRun) followLog() {
	page := readChanges(r.T, r.rival, r.position)
	if page.Gap || page.Rewound || page.More {
		r.Fatalf("the change log does not continue: %+v", page)
	}

	r.position = page.Next
	for _, change := range page.Changes {
		r.carts[change.ID].logged = change.Version
	}
}

// checkComplete is like check, for the end of a run. Every change must then be in a snapshot, and therefore in the log.
func (r *sweepRun) checkComplete() {
	for id, row := range r.check() {
		if len(row.fragments) > 0 {
			r.Fatalf("cart %d still has %d fragments", id[0], len(row.fragments))
		}
		if !row.state.Erased {
			continue
		}

		erased, _, err := r.rival.Erasures(background, nil, math.MaxInt32)
		r.must(err)
		if !slices.Contains(erased, id) {
			r.Fatalf("the change log lacks the erasure of cart %d", id[0])
		}
	}
}
