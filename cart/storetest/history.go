package storetest

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// anyHistory compares the store with a model under random sequences of operations. The model is the join of each cart's
// committed changes. On failure, rapid prints a seed that -rapid.seed replays.
func anyHistory(t *testing.T, create func(t *testing.T) Database) {
	rapid.Check(t, func(rt *rapid.T) {
		h := &history{db: create(t), committed: map[rules.ID]*crdt.State{}}
		defer func() {
			for _, s := range h.opened {
				_ = s.Close() // a crashed store may fail to close
			}
		}()
		h.open(rt)
		rt.Repeat(map[string]func(*rapid.T){
			"author":   h.author,
			"change":   h.change,
			"catch up": h.catchUp,
			"commit":   h.commit,
			"restart":  h.restart,
			"":         h.check,
		})
	})
}

type history struct {
	db      Database
	store   store.Store
	opened  []store.Store // closed at the end of the test
	ids     []rules.ID
	authors []*author
	waiting []store.Change // created but not yet committed

	committed map[rules.ID]*crdt.State // the model: the join of each cart's committed changes
}

func (h *history) open(t *rapid.T) {
	h.store = h.db.Open(t)
	h.opened = append(h.opened, h.store)
}

// author adds a replica of a new or an existing cart. The replica starts from either the committed state or an empty
// one.
func (h *history) author(t *rapid.T) {
	if i := rapid.IntRange(-1, len(h.ids)-1).Draw(t, "cart"); i < 0 {
		h.ids = append(h.ids, rules.NewID())
		h.authors = append(h.authors, newAuthor(h.ids[len(h.ids)-1], nil))
	} else if rapid.Bool().Draw(t, "knows") {
		h.authors = append(h.authors, newAuthor(h.ids[i], h.committed[h.ids[i]]))
	} else {
		h.authors = append(h.authors, newAuthor(h.ids[i], nil))
	}
}

func (h *history) draw(t *rapid.T) *author {
	if len(h.authors) == 0 {
		t.Skip("no author yet")
	}
	return h.authors[rapid.IntRange(0, len(h.authors)-1).Draw(t, "author")]
}

func (h *history) change(t *rapid.T) {
	a := h.draw(t)
	e, line := a.event(), fmt.Sprint("line ", rapid.IntRange(0, 3).Draw(t, "line"))
	var d *crdt.Delta
	switch n := rapid.Int64Range(1, 9).Draw(t, "n"); rapid.IntRange(0, 24).Draw(t, "kind") {
	default:
		d = e.Add(a.state, line, n)
	case 1, 2, 3:
		d = e.Assign(a.state, line, n)
	case 4, 5, 6:
		d = e.Remove(a.state, line)
	case 7, 8, 9:
		d = e.Decrement(a.state, line, n)
	case 10, 11:
		d = e.Insert(a.state, line)
	case 12:
		d = e.Clear(a.state)
	case 13, 14:
		e.Operation = crdt.OperationID{byte(n)}
		d = e.Add(a.state, line, n)
	case 15:
		d = e.Touch(a.state)
		e.Forget(a.state, d, func(o crdt.Operation) bool { return o.At < e.At })
	case 16:
		d = &crdt.Delta{State: crdt.State{Erased: true}}
	}
	c := a.change(t, d)
	switch rapid.IntRange(0, 7).Draw(t, "holds") {
	case 0, 1:
		c.State = nil
	case 2, 3:
		c.Delta = nil
	}
	h.waiting = append(h.waiting, c)
}

// catchUp joins the committed state into a random author's state. It excludes other authors' uncommitted changes, which
// a delta must not depend on.
func (h *history) catchUp(t *rapid.T) {
	if a := h.draw(t); h.committed[a.id] != nil {
		a.state = crdt.Join(a.state, h.committed[a.id])
	}
}

func (h *history) commit(t *rapid.T) {
	commit(t, h.store, h.waiting...)
	for _, c := range h.waiting {
		if h.committed[c.ID] == nil {
			h.committed[c.ID] = new(crdt.State)
		}
		if c.Delta == nil {
			h.committed[c.ID] = crdt.Join(h.committed[c.ID], c.State)
			continue
		}
		var err error
		h.committed[c.ID], err = h.committed[c.ID].Apply(c.Delta)
		if err != nil {
			t.Fatalf("bug in the suite: it committed a delta without its base: %v", err)
		}
	}
	h.waiting = nil
}

// restart reopens the database after a clean close or a crash. A crash discards the uncommitted changes and all
// authors.
func (h *history) restart(t *rapid.T) {
	if rapid.Bool().Draw(t, "crash") {
		h.db.Crash(t)
		h.waiting, h.authors = nil, nil
	} else if err := h.store.Close(); err != nil {
		t.Fatalf("close: %v", err)
	}
	h.open(t)
}

func (h *history) check(t *rapid.T) {
	for _, id := range h.ids {
		if want := h.committed[id]; want != nil {
			wantState(t, h.store, id, want)
		} else {
			wantNone(t, h.store, id)
		}
	}
}
