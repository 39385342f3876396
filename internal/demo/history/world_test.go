package history

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// world simulates nodes that write to one cart, with a recorder that observes them.
type world struct {
	t        *testing.T
	recorder *Recorder
	id       rules.ID
	nodes    map[string]*writer
	sent     []sent // deltas since the last sync, in creation order
}

type writer struct {
	replica crdt.ReplicaID
	state   *crdt.State
	seen    crdt.VV // the events that the node's client has seen; nil means all
}

type sent struct {
	from  string
	delta *crdt.Delta
}

var regions = map[string]string{"eu-1": "eu", "eu-2": "eu", "us-1": "us", "ap-1": "ap"}

var places = map[string]string{"eu": "Europe", "us": "the United States", "ap": "Asia Pacific"}

func newWorld(t *testing.T) *world {
	w := &world{t: t, id: rules.NewID(), nodes: make(map[string]*writer)}
	w.recorder = New(Options{Regions: regions, Places: places, States: w.states})
	for i, name := range []string{"eu-1", "eu-2", "us-1", "ap-1"} {
		w.nodes[name] = &writer{replica: crdt.ReplicaID(i + 1), state: new(crdt.State)}
	}
	return w
}

func (w *world) states(context.Context, rules.ID) (map[string][]byte, error) {
	states := make(map[string][]byte)
	for name, n := range w.nodes {
		if len(n.state.VV) > 0 {
			states[name] = crdt.AppendDelta(nil, &crdt.Delta{State: *n.state})
		}
	}
	return states, nil
}

// play runs a script of steps separated by semicolons:
//
//   - "NODE VERB [LINE [N]] [key=K]" executes a command.
//   - "NODE to NODE" delivers the first node's deltas to the second.
//   - "sync" delivers all deltas to all nodes.
//   - "NODE read" freezes the context of the node's client at the node's current state.
func (w *world) play(script string) {
	w.t.Helper()
	for part := range strings.SplitSeq(script, ";") {
		if words := strings.Fields(part); len(words) == 0 {
			continue
		} else if words[0] == "sync" {
			w.sync()
		} else if words[1] == "to" {
			w.send(words[0], words[2])
		} else {
			w.write(words)
		}
	}
}

func (w *world) write(words []string) {
	w.t.Helper()
	n, line, units := w.nodes[words[0]], "A", int64(0)
	now := crdt.TimestampAt(time.Now())
	e := crdt.Event{Replica: n.replica, At: max(now, n.state.Lifetime.Updated+1), Context: n.seen, Narrowed: n.seen != nil}
	for _, word := range words[2:] {
		if key, ok := strings.CutPrefix(word, "key="); ok {
			copy(e.Operation[:], key)
		} else if i, err := strconv.Atoi(word); err == nil {
			units = int64(i)
		} else {
			line = word
		}
	}
	var d *crdt.Delta
	switch words[1] {
	case "create":
		d = e.Touch(n.state)
		d.Lifetime.Created = e.At
		e.Write(d, "c", "EUR", false)
	case "add":
		d = e.Add(n.state, line, units)
	case "set":
		d = e.Assign(n.state, line, units)
	case "decrement":
		d = e.Decrement(n.state, line, units)
	case "remove":
		d = e.Remove(n.state, line)
	case "clear":
		d = e.Clear(n.state)
	case "code":
		d = e.Insert(n.state, "SPRING")
	case "nocode":
		d = e.Discard(n.state, "SPRING")
	case "note":
		d = e.Touch(n.state)
		e.Write(d, "n", "ring twice", false)
	case "erase":
		d = &crdt.Delta{State: crdt.State{Erased: true}}
	case "read":
		n.seen = n.state.VV
		return
	default:
		w.t.Fatalf("unknown verb %q", words[1])
	}
	w.author(words[0], d)
}

func (w *world) author(name string, d *crdt.Delta) {
	w.recorder.authored(name, w.id, crdt.AppendDelta(nil, d))
	w.nodes[name].apply(w.t, d)
	w.sent = append(w.sent, sent{name, d})
}

func (n *writer) apply(t *testing.T, d *crdt.Delta) {
	t.Helper()
	next, err := n.state.Apply(d)
	if err != nil {
		t.Fatal(err)
	}
	n.state = next
}

// send delivers the deltas that from has created since the last sync. If from is "", it delivers those of all nodes.
func (w *world) send(from, to string) {
	w.t.Helper()
	for _, msg := range w.sent {
		if msg.from != to && (from == "" || msg.from == from) {
			w.nodes[to].apply(w.t, msg.delta)
			w.recorder.arrived(arrival{node: to, at: time.Now()}, w.id, crdt.AppendDelta(nil, msg.delta))
		}
	}
}

// sync delivers all deltas to all nodes.
func (w *world) sync() {
	w.t.Helper()
	for to := range w.nodes {
		w.send("", to)
	}
	w.sent = nil
}

func (w *world) history() *History {
	w.t.Helper()
	h, err := w.recorder.History(w.t.Context(), w.id, "")
	if err != nil {
		w.t.Fatal(err)
	}
	return h
}

func (h *History) line(sku string) Line {
	for _, l := range h.Lines {
		if l.SKU == sku {
			return l
		}
	}
	return Line{}
}
