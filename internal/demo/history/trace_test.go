package history

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

var sqliteStores = map[string]string{"eu-1": "eu-1", "eu-2": "eu-2", "us-1": "us-1", "ap-1": "ap-1"}

// traced is a shopper's add at eu-1, which has no response yet.
type traced struct {
	*world
	write   string
	delta   *crdt.Delta
	respond func(Response)
}

// beginAdd creates a cart that all nodes have, and adds to it. stores maps each node to its store.
func beginAdd(t *testing.T, stores map[string]string) *traced {
	w := newWorld(t)
	w.recorder.options.Stores = stores
	for name, n := range w.nodes {
		w.recorder.Started(name, uint64(n.replica))
	}
	w.play("eu-1 create; sync")
	if last := w.history().LastWrite; last != nil {
		t.Fatalf("the write %v is traced, although no shopper has requested it", last)
	}
	return w.beginAdd()
}

func (w *world) beginAdd() *traced {
	x := &traced{world: w, respond: w.recorder.Editing(w.id, "eu-1")}
	w.play("eu-1 add A 1")
	x.delta = w.sent[len(w.sent)-1].delta
	x.write = w.history().LastWrite.ID
	return x
}

func (x *traced) payload() []byte { return crdt.AppendDelta(nil, x.delta) }

func (x *traced) arrive(a arrival) {
	time.Sleep(time.Millisecond)
	a.at = time.Now()
	x.recorder.arrived(a, x.id, x.payload())
}

func (x *traced) commit(node string, err error) {
	time.Sleep(time.Millisecond)
	x.recorder.Committed(node, time.Now(), []store.Change{{ID: x.id, Delta: x.delta}}, err)
}

// want compares the write's steps, each as "KIND NODE FROM: NODES / STORES", followed by the open ones.
func (x *traced) want(steps ...string) *Write {
	x.t.Helper()
	w, err := x.recorder.Write(x.id, x.write)
	if err != nil {
		x.t.Fatal(err)
	}

	var got []string
	for _, s := range w.Steps {
		where := strings.TrimSpace(fmt.Sprintf("%s %s %s", s.Kind, s.Node, s.From))
		got = append(got, fmt.Sprintf("%s: %v / %v", where, s.Copies.Nodes, s.Copies.Stores))
	}
	for _, o := range w.Open {
		got = append(got, strings.TrimSpace(fmt.Sprintf("open %s %s%s", o.Kind, o.Region, o.Store)))
	}
	if !slices.Equal(got, steps) {
		x.t.Errorf("got the steps\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(steps, "\n"))
	}
	return w
}

func TestWriteOnPostgreSQL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := beginAdd(t, regions)
		x.want("accepted eu-1: [eu-1] / []",
			"open received eu", "open responded", "open received ap", "open received us", "open saved ap", "open saved eu", "open saved us")

		acknowledged := 0
		held := x.recorder.acknowledging("eu-1", x.id, x.payload(), func(uint64) { acknowledged++ })
		x.arrive(arrival{node: "eu-2", peer: 1})
		held(2)
		x.respond(Response{Status: http.StatusOK})
		x.arrive(arrival{node: "us-1", region: "eu"})
		x.arrive(arrival{node: "us-1", region: "eu"})
		held(3)

		x.commit("eu-1", store.ErrUnavailable)
		x.commit("eu-1", store.RefusedError{Carts: map[rules.ID]error{x.id: errors.New("locked")}})
		x.recorder.Killed("eu-1")
		x.commit("eu-2", store.RefusedError{Carts: map[rules.ID]error{rules.NewID(): errors.New("locked")}})
		x.commit("eu-2", nil)

		w := x.want(
			"accepted eu-1: [eu-1] / []",
			"received eu-2 eu-1: [eu-1 eu-2] / []",
			"acknowledged eu-1 eu-2: [eu-1 eu-2] / []",
			"responded eu-1: [eu-1 eu-2] / []",
			"received us-1 eu: [eu-1 eu-2 us-1] / []",
			"killed eu-1: [eu-2 us-1] / []",
			"saved eu-2: [eu-2 us-1] / [eu]",
			"open received ap", "open saved ap", "open saved us",
		)
		if got := w.Steps[len(w.Steps)-1].After; got != 6 {
			t.Errorf("the save came after %v ms, want 6", got)
		}
		if acknowledged != 2 {
			t.Errorf("the node got %d of 2 acknowledgements", acknowledged)
		}
	})
}

func TestWriteArrivesThroughADatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := beginAdd(t, regions)
		x.commit("eu-1", nil)
		x.respond(Response{Status: http.StatusOK})
		x.commit("us-1", nil)
		x.recorder.Loaded("ap-1", x.id, x.nodes["ap-1"].state)
		x.want(
			"accepted eu-1: [eu-1] / []",
			"saved eu-1: [eu-1] / [eu]",
			"responded eu-1: [eu-1] / [eu]",
			"received us-1: [eu-1 us-1] / [eu]",
			"saved us-1: [eu-1 us-1] / [eu us]",
			"open received ap", "open saved ap",
		)

		x.recorder.Loaded("ap-1", x.id, x.nodes["eu-1"].state)
		events := x.history().Events
		if seen := events[len(events)-1].Seen; len(seen) != 3 {
			t.Errorf("the history says that the write has reached %v, want all three regions", seen)
		}
	})
}

func TestWriteOnSQLiteHasOneCopyPerNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := beginAdd(t, sqliteStores)
		x.commit("eu-1", nil)
		x.arrive(arrival{node: "eu-2", peer: 1})
		x.respond(Response{Status: http.StatusOK})
		x.recorder.Killed("eu-1")

		x.want(
			"accepted eu-1: [eu-1] / []",
			"saved eu-1: [] / [eu-1]",
			"received eu-2 eu-1: [eu-2] / [eu-1]",
			"responded eu-1: [eu-2] / [eu-1]",
			"killed eu-1: [eu-2] / [eu-1]",
			"open received ap", "open received us", "open saved eu-2",
		)
	})
}

func TestWriteIsLostWithItsLastHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := beginAdd(t, regions)
		x.arrive(arrival{node: "eu-2", peer: 1})
		x.recorder.Killed("eu-1")
		x.respond(Response{})

		// The killed process is still shutting down. Its successor then fetches the write.
		x.arrive(arrival{node: "eu-1", peer: 2})
		x.recorder.Starting("eu-1")
		x.arrive(arrival{node: "eu-1"})
		x.recorder.Killed("eu-2")
		x.recorder.Killed("eu-1")

		w := x.want(
			"accepted eu-1: [eu-1] / []",
			"received eu-2 eu-1: [eu-1 eu-2] / []",
			"killed eu-1: [eu-2] / []",
			"responded eu-1: [eu-2] / []",
			"received eu-1: [eu-2 eu-1] / []",
			"killed eu-2: [eu-1] / []",
			"killed eu-1: [] / []",
		)
		if !w.Lost {
			t.Error("the write is not reported as lost")
		}
	})
}

func TestOtherChangesAreNoSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before := beginAdd(t, regions)
		before.respond(Response{Status: http.StatusOK})
		earlier := before.nodes["eu-1"].state

		x := before.beginAdd()
		x.recorder.Editing(x.id, "us-1")(Response{Status: http.StatusOK})
		x.recorder.Editing(x.id, "eu-1")(Response{Status: http.StatusUnprocessableEntity})
		x.respond(Response{Status: http.StatusOK})
		later := x.beginAdd()

		x.recorder.Committed("eu-1", time.Now(), []store.Change{{ID: x.id, State: earlier}, {ID: x.id, Delta: later.delta}}, nil)
		before.arrive(arrival{node: "eu-2", peer: 1})
		later.arrive(arrival{node: "eu-2", peer: 1})

		w := x.want("accepted eu-1: [eu-1] / []", "responded eu-1: [eu-1] / []",
			"open received eu", "open received ap", "open received us", "open saved ap", "open saved eu", "open saved us")
		if got := w.Steps[1].Response.Status; got != http.StatusOK {
			t.Errorf("the write has the response %d of another request", got)
		}
	})
}

func TestTracesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := beginAdd(t, regions)
		var last *traced
		for range maxTraces {
			last = first.beginAdd()
		}
		if _, err := first.recorder.Write(first.id, first.write); !errors.Is(err, ErrNotTraced) {
			t.Errorf("an old write: got %v, want %v", err, ErrNotTraced)
		}

		for range maxHops / 2 {
			if _, err := last.recorder.Write(last.id, last.write); err != nil {
				t.Fatal(err)
			}
			last.arrive(arrival{node: "eu-2"})
			last.recorder.Killed("eu-2")
			last.recorder.Starting("eu-2")
		}
		if _, err := last.recorder.Write(last.id, last.write); !errors.Is(err, ErrNotTraced) {
			t.Errorf("after many restarts: got %v, want %v", err, ErrNotTraced)
		}
	})
}
