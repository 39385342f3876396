package rules

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartd/crdt"
	"cartd/internal/testutil"
)

// Two twins play the same history of two customers in two regions, with partitions, restored backups, old contexts,
// logins, sales and a merge of the customers. Only one twin drops removed lines and compacts. Shoppers must see the same
// in both.
func TestCompactionIsInvisible(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for _, seed := range testutil.Seeds(t, testutil.Size(4, 30)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { playTwins(t, seed) })
	}
}

const (
	twinSteps     = 700 // about 19 months
	twinMergeStep = 450 // when oldCustomer is merged into newCustomer
	twinPurgeStep = 520 // when late writes to the merged cart are no longer carried over

	oldCustomer = 0
	newCustomer = 1
)

var twinIDs = [2]ID{oldCustomer: {9}, newCustomer: {1}}

func playTwins(t *testing.T, seed uint64) {
	now := newClock()
	compacted := newTwin(&twin{t: t, now: now, compacts: true})
	plain := newTwin(&twin{t: t, now: now})
	random := rand.New(rand.NewPCG(seed, 0))
	for step := range twinSteps {
		now.advance(time.Duration(1+random.IntN(40)) * time.Hour)
		compacted.step(seed, step)
		plain.step(seed, step)
		for _, at := range twinCarts {
			got := compacted.shown(at)
			want := plain.shown(at)
			if !slices.Equal(got, want) {
				t.Fatalf("step %d, cart %+v:\nwith compaction %q\nwithout         %q", step, at, got, want)
			}
		}

		customer := step % 2
		past := compacted.past[customer]
		old := past[random.IntN(len(past))]
		recent := past[max(0, len(past)-1-random.IntN(30))]
		current := compacted.states[twinCart{customer, random.IntN(2)}]
		if law := brokenJoinLaw(old, recent, current); law != "" {
			t.Fatalf("step %d: joins are not %s", step, law)
		}
	}
	droppedLines := compacted.states[twinCart{newCustomer, 0}].Horizon != 0
	if compacted.compactions == 0 || !droppedLines {
		t.Errorf("%d compactions, dropped lines: %v; the history must have both", compacted.compactions, droppedLines)
	}
	if plain.compactions != 0 {
		t.Errorf("the plain twin compacted %d times", plain.compactions)
	}
}

// brokenJoinLaw names a law of joins that the states violate, or returns "".
func brokenJoinLaw(x, y, z *State) string {
	join := crdt.Join
	switch {
	case !encodeEqually(join(join(x, y), z), join(x, join(y, z))):
		return "associative"
	case !encodeEqually(join(x, z), join(z, x)):
		return "commutative"
	case !encodeEqually(join(z, z), z), !encodeEqually(join(join(y, z), y), join(y, z)):
		return "idempotent"
	}
	return ""
}

func encodeEqually(a, b *State) bool {
	return bytes.Equal(crdt.AppendState(nil, a), crdt.AppendState(nil, b))
}

// twinCart identifies one region's copy of a customer's cart.
type twinCart struct{ customer, region int }

var twinCarts = []twinCart{{oldCustomer, 0}, {oldCustomer, 1}, {newCustomer, 0}, {newCustomer, 1}}

type twin struct {
	*rand.Rand
	t           *testing.T
	now         *clock
	compacts    bool
	states      map[twinCart]*State
	replicas    map[twinCart]crdt.ReplicaID
	past        [2][]*State // by customer; any of them may be a backup, or what a device last saw
	lastSale    *Claim
	partitioned bool
	knowsMerge  [2]bool // by region
	compactions int

	// lateSKUs were written to oldCustomer's cart during the latest partition. If the merge of the customers missed such
	// a write, the line may lose its details, as docs/merge-rules.md describes.
	lateSKUs map[string]bool
}

func newTwin(w *twin) *twin {
	w.states = make(map[twinCart]*State)
	w.replicas = make(map[twinCart]crdt.ReplicaID)
	w.lateSKUs = make(map[string]bool)
	for _, at := range twinCarts {
		w.states[at] = new(State)
		w.replicas[at] = newReplicaID()
	}
	for customer, name := range []string{"ann", "bea"} {
		first := twinCart{customer, 0}
		w.states[first] = Blank(name, "EUR", w.now.now)
		w.write(first, nil, addPart("P0"))
		w.states[twinCart{customer, 1}] = w.states[first]
		w.past[customer] = []*State{w.states[first]}
	}
	return w
}

func (w *twin) editor(at twinCart) Editor {
	mayCompact := w.compacts && !w.partitioned
	c := regular{t: w.t, now: w.now, replica: w.replicas[at], state: w.states[at], caughtUp: mayCompact}
	by := c.editor()
	by.Trusted = true
	w.replicas[at] = by.Replica
	return by
}

// apply applies the encoding of a delta, and checks that it has the effect of the whole state in the other region.
func (w *twin) apply(at twinCart, d *crdt.Delta) {
	if d == nil {
		return
	}
	sent, err := crdt.DecodeDelta(crdt.AppendDelta(nil, d))
	if err != nil {
		w.t.Fatal(err)
	}
	before := w.states[at]
	if len(before.VV) == 0 {
		before = new(State)
	}
	w.states[at] = applyDelta(before, sent)

	other := w.states[twinCart{at.customer, 1 - at.region}]
	hasBase := len(other.VV) > 0 && other.VV.Descends(before.VV)
	if w.partitioned || !hasBase {
		return
	}
	if !encodeEqually(applyDelta(other, sent), crdt.Join(other, w.states[at])) {
		w.t.Fatal("a delta and its state have different effects in the other region")
	}
}

// write runs a command. Random commands are often rejected, which leaves the cart unchanged.
func (w *twin) write(at twinCart, seen *Context, c Command) {
	outcome, err := w.editor(at).Apply(w.t.Context(), w.states[at], Request{Context: seen, Steps: stepsOf([]Command{c})})
	if err == nil {
		w.apply(at, outcome.Delta)
	}
}

func (w *twin) merge(into twinCart, id ID, source *State) {
	outcome, err := w.editor(into).Merge(w.states[into], id, source)
	if err != nil {
		w.t.Fatal(err)
	}
	w.apply(into, outcome.Delta)
}

func (w *twin) merged() bool { return w.knowsMerge[0] || w.knowsMerge[1] }

func (w *twin) step(seed uint64, step int) {
	w.Rand = rand.New(rand.NewPCG(seed, uint64(step)+1))
	at := twinCart{w.IntN(2), w.IntN(2)}
	if w.knowsMerge[at.region] {
		at.customer = newCustomer
	}
	if step == twinMergeStep {
		w.mergeCustomers(at.region)
	} else {
		w.act(at, fmt.Sprint(step))
	}

	staysPartitioned := w.partitioned && w.IntN(20) != 0
	partitionedForMerge := seed%2 == 0 && step > twinMergeStep-10 && step < twinMergeStep+10
	w.partitioned = staysPartitioned || partitionedForMerge
	if !w.partitioned {
		w.replicate(at.region, step)
	}
	for _, at := range twinCarts {
		if d := w.editor(at).Compact(w.states[at]); d != nil {
			w.apply(at, d)
			w.compactions++
		}
	}
	for customer := range w.past {
		w.past[customer] = append(w.past[customer], w.states[twinCart{customer, w.IntN(2)}])
	}
}

// act performs a random operation. value is what it writes to metadata.
func (w *twin) act(at twinCart, value string) {
	sku := fmt.Sprint("P", w.IntN(25))
	if at.customer == oldCustomer {
		w.lateSKUs[sku] = true
	}
	percentile := w.IntN(100)
	seen := w.oldContext(at)
	switch {
	case percentile < 20:
		w.write(at, nil, w.randomAdd(sku, value))
	case percentile < 28:
		w.write(at, seen, Set{Line: bySKU(sku), Quantity: 1 + w.Int64N(3), Details: w.randomAdd(sku, value).Details})
	case percentile < 34:
		w.write(at, seen, decrement(sku, 1))
	case percentile < 44:
		w.write(at, seen, remove(sku))
	case percentile < 47:
		w.write(at, seen, Clear{})
	case percentile < 54:
		valueOrDeletion := []*string{&value, nil}[w.IntN(2)]
		edit := MetadataEdit{fmt.Sprint("m", w.IntN(3)), valueOrDeletion}
		w.write(at, nil, Update{Metadata: MetadataPatch{Edits: []MetadataEdit{edit}}})
	case percentile < 80:
		w.merge(at, NewID(), w.randomGuest(sku, value))
	case percentile < 85:
		w.lastSale = new(claimOf(w.states[at]))
	case percentile < 93 && w.lastSale != nil:
		for _, sold := range []twinCart{{oldCustomer, at.region}, {newCustomer, at.region}} {
			w.apply(sold, w.editor(sold).ClearSale(w.states[sold], *w.lastSale))
		}
	case percentile < 97:
		backups := w.past[at.customer]
		w.states[at] = crdt.Join(w.states[at], backups[w.IntN(len(backups))])
	default:
		w.partitioned = true
	}
}

// oldContext returns nil, or the context of a device that last saw the cart a few steps ago.
func (w *twin) oldContext(at twinCart) *Context {
	past := w.past[at.customer]
	device := past[len(past)-1-w.IntN(min(len(past), 12))]
	if w.IntN(3) != 0 || !w.states[at].VV.Descends(device.VV) {
		return nil
	}
	seen, err := ParseContext(ID{1}, string(viewOf(device).AppendContext(nil, DefaultContextSize)))
	if err != nil {
		w.t.Fatal(err)
	}
	if !seen.SeenBy(w.states[at]) {
		w.t.Fatal("a cart does not satisfy the context of its own earlier state")
	}
	return seen
}

func (w *twin) randomAdd(sku, value string) Add {
	a := Add{Line: bySKU(sku), Quantity: 1 + w.Int64N(3), Details: priced(400+w.Int64N(2), "EUR", "Part "+sku)}
	if w.IntN(3) == 0 {
		a.Metadata.Edits = []MetadataEdit{{fmt.Sprint("k", w.IntN(2)), &value}}
	}
	return a
}

// randomGuest returns a guest cart that is up to 29 days old, and may be empty.
func (w *twin) randomGuest(sku, value string) *State {
	age := time.Duration(w.Int64N(int64(29 * 24 * time.Hour))) // whole hours would cause ties, which random ids decide
	a := author{w.t, newReplicaID(), w.now.now.Add(-age)}
	guest := a.create(Token{})
	if w.IntN(2) != 0 {
		return guest
	}
	by := a.editor()
	by.Trusted = true
	return a.must(by.Apply(w.t.Context(), guest, Request{Steps: stepsOf([]Command{w.randomAdd(sku, value)})}))
}

func (w *twin) mergeCustomers(region int) {
	source := twinCart{oldCustomer, region}
	w.merge(twinCart{newCustomer, region}, twinIDs[oldCustomer], w.editor(source).Now.Show(w.states[source]))
	w.apply(source, w.editor(source).MarkMerged(w.states[source], twinIDs[newCustomer]))
	w.knowsMerge[region] = true
}

// replicate brings the regions in sync. The given region then carries over late writes to the merged cart.
func (w *twin) replicate(region, step int) {
	for customer := range 2 {
		joined := crdt.Join(w.states[twinCart{customer, 0}], w.states[twinCart{customer, 1}])
		w.states[twinCart{customer, 0}] = joined
		w.states[twinCart{customer, 1}] = joined
	}
	if !w.merged() {
		clear(w.lateSKUs)
		return
	}
	w.knowsMerge = [2]bool{true, true}
	if step < twinPurgeStep {
		source := w.states[twinCart{oldCustomer, region}]
		target := twinCart{newCustomer, region}
		w.apply(target, w.editor(target).Rejoin(w.states[target], twinIDs[oldCustomer], source))
	}
}

// shown describes what a shopper sees in a cart.
func (w *twin) shown(at twinCart) (facts []string) {
	view := viewOf(withoutLapsed(w.states[at]))
	for _, line := range view.Lines {
		facts = append(facts, fmt.Sprintf("%s=%d", line.SKU, line.Quantity))
		mayLoseDetails := at.customer == newCustomer && w.merged() && w.lateSKUs[line.SKU]
		if mayLoseDetails {
			continue
		}
		title, _ := line.Title()
		facts = append(facts, fmt.Sprintf("%s is %s at %d", line.SKU, title, line.UnitPrice))
		for key, value := range line.Metadata() {
			facts = append(facts, fmt.Sprintf("%s has %s:%s", line.SKU, key, value))
		}
	}
	for key, value := range view.Metadata() {
		facts = append(facts, key+":"+value)
	}
	slices.Sort(facts)
	return facts
}
