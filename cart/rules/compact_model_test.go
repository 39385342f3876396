package rules

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartd/crdt"
	"cartd/internal/testutil"
)

// The model plays years of one customer in two regions, with the production rules: partitions of any length, guest
// carts of any age with late writes, restored backups and old devices. Every add is of a new product, so an oracle needs
// only the sets of adds and removals that a state has seen.

// version is a state of the customer's cart or a guest cart, with the oracle's knowledge of it.
type version struct {
	state          *State
	added, removed map[string]bool
	at             time.Time
}

func (v version) with(state *State, added, removed []string) version {
	z := version{state, maps.Clone(v.added), maps.Clone(v.removed), v.at}
	for _, sku := range added {
		z.added[sku] = true
	}
	for _, sku := range removed {
		z.removed[sku] = true
	}
	return z
}

// learn returns v with the given state, and with the knowledge of o too.
func (v version) learn(state *State, o version) version {
	return v.with(state, slices.Collect(maps.Keys(o.added)), slices.Collect(maps.Keys(o.removed)))
}

func (v version) want() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.added)), func(sku string) bool { return v.removed[sku] })
}

func unitsOf(s *State) (skus []string) {
	for _, l := range s.Lines {
		for range s.Quantity(l) {
			skus = append(skus, l.Key)
		}
	}
	return skus
}

type modelGuest struct {
	version
	id     ID
	region int
	merged bool
}

type lifeModel struct {
	*rand.Rand
	t           *testing.T
	compact     func(by Editor, s *State) *crdt.Delta
	now         *clock
	regions     [2]version
	replicas    [2]crdt.ReplicaID
	partitioned bool
	guests      []*modelGuest
	past        []version // any of them may be a backup, or what a device last saw
	products    int
	compactions int
}

func (m *lifeModel) editor(region int) Editor {
	c := regular{t: m.t, now: m.now, replica: m.replicas[region], state: m.regions[region].state, caughtUp: !m.partitioned}
	by := c.editor()
	m.replicas[region] = by.Replica
	return by
}

func (m *lifeModel) must(o Outcome, err error) *State {
	if err != nil {
		m.t.Fatal(err)
	}
	return o.State
}

func (m *lifeModel) newProduct() string {
	m.products++
	return fmt.Sprint("P", m.products)
}

func (m *lifeModel) write(region int, seen *Context, c Command) *State {
	return m.must(m.editor(region).Apply(m.t.Context(), m.regions[region].state, Request{Context: seen, Steps: stepsOf([]Command{c})}))
}

func (m *lifeModel) add(region int) {
	sku := m.newProduct()
	m.regions[region] = m.regions[region].with(m.write(region, nil, addPart(sku)), []string{sku}, nil)
}

func (m *lifeModel) addAsGuest(g *modelGuest) {
	sku := m.newProduct()
	g.version = g.with(author{m.t, newReplicaID(), m.now.now}.apply(g.state, addPart(sku)), []string{sku}, nil)
}

func (m *lifeModel) newGuest(region int) *modelGuest {
	g := &modelGuest{id: NewID(), region: region, version: version{added: map[string]bool{}, removed: map[string]bool{}}}
	g.state = author{m.t, newReplicaID(), m.now.now}.create(Token{})
	m.guests = append(m.guests, g)
	return g
}

func (m *lifeModel) logIn(region int, g *modelGuest) {
	v := m.regions[region]
	m.regions[region] = v.learn(m.must(m.editor(region).Merge(v.state, g.id, g.state)), g.version)
	g.state, g.merged = applyDelta(g.state, author{m.t, newReplicaID(), m.now.now}.editor().MarkMerged(g.state, ID{1})), true
	if !m.partitioned || g.region == region {
		g.region = -1 // no region accepts writes to it any more
	}
}

// clearFromOldDevice clears the cart under the context of an earlier version.
func (m *lifeModel) clearFromOldDevice(region int, device version) error {
	seen, err := ParseContext(ID{1}, string(viewOf(device.state).AppendContext(nil, DefaultContextSize)))
	v := m.regions[region]
	switch {
	case err != nil:
		return err
	case seen.SeenBy(v.state), seen.Expired(Moment{Time: m.now.now}):
	case v.state.VV.Descends(device.state.VV):
		return fmt.Errorf("the cart waits for a context from %v, whose events it has", device.at)
	default:
		return nil
	}
	after := m.write(region, seen, Clear{})
	var removed []string
	for _, sku := range v.want() {
		switch gone := quantityOf(after, sku) == 0; {
		case gone && !device.added[sku]:
			return fmt.Errorf("an old device removed %s, which it had not seen", sku)
		case gone:
			removed = append(removed, sku)
		case device.added[sku] && m.now.now.Sub(device.at) < cutoffWait*day && m.isRecent(device):
			return fmt.Errorf("a recent device could not remove %s", sku)
		}
	}
	m.regions[region] = v.with(after, nil, removed)
	return nil
}

// isRecent reports whether v was not far behind the other region at its time.
func (m *lifeModel) isRecent(v version) bool {
	seen, _ := proposalOf(v.state)
	current, _ := proposalOf(m.regions[0].state)
	return seen.cutoff() >= current.enactedCutoff
}

func (m *lifeModel) step() error {
	region := m.IntN(2)
	v := m.regions[region]
	switch n := m.IntN(100); {
	case n < 30:
		m.logIn(region, m.newGuest(region))
	case n < 50:
		m.add(region)
	case n < 70 && len(v.want()) > 0:
		sku := v.want()[m.IntN(len(v.want()))]
		m.regions[region] = v.with(m.write(region, nil, remove(sku)), nil, []string{sku})
	case n < 75:
		m.addAsGuest(m.newGuest(region))
	case n < 80:
		if i := slices.IndexFunc(m.guests, func(g *modelGuest) bool { return !g.merged }); i >= 0 {
			m.logIn(region, m.guests[i])
		}
	case n < 84:
		return m.clearFromOldDevice(region, m.past[max(0, len(m.past)-1-m.IntN(1+m.IntN(200)))])
	case n < 88: // an old backup is joined into the store
		backup := m.past[m.IntN(len(m.past))]
		m.regions[region] = v.learn(crdt.Join(v.state, backup.state), backup)
	case n < 91: // a region is restored, and accepts an add before it catches up
		if backup := m.past[m.IntN(len(m.past))]; !(Moment{Time: m.now.now}).Dormant(backup.state) {
			m.regions[region], m.replicas[region], m.partitioned = backup, newReplicaID(), true
			m.add(region)
			m.regions[region] = v.learn(crdt.Join(v.state, m.regions[region].state), m.regions[region])
		}
	case n < 92:
		m.partitioned = true
	}
	return nil
}

// background does what the nodes do without being asked.
func (m *lifeModel) background() {
	m.partitioned = m.partitioned && m.IntN(25) != 0
	if !m.partitioned {
		both := m.regions[0].learn(crdt.Join(m.regions[0].state, m.regions[1].state), m.regions[1])
		m.regions = [2]version{both, both}
	}
	for region, v := range m.regions {
		if d := m.compact(m.editor(region), v.state); d != nil {
			m.regions[region].state = applyDelta(v.state, d)
			m.compactions++
		}
	}
	m.guests = slices.DeleteFunc(m.guests, func(g *modelGuest) bool { return Moment{Time: m.now.now}.Purged(g.state) })
	for _, g := range m.guests {
		if !m.partitioned && g.merged {
			g.region = -1
			v := m.regions[0]
			if d := m.editor(0).Rejoin(v.state, g.id, g.state); d != nil {
				v.state = applyDelta(v.state, d)
			}
			m.regions[0] = v.learn(v.state, g.version)
		}
		if g.region >= 0 && m.now.now.Sub(g.state.Lifetime.Updated.Time()) > 15*day {
			m.addAsGuest(g)
		}
	}
}

func (m *lifeModel) check() error {
	for region, v := range m.regions {
		if got := unitsOf(v.state); !slices.Equal(got, v.want()) {
			return fmt.Errorf("region %d has %v, want %v", region, got, v.want())
		}
		v.at = m.now.now
		m.past = append(m.past, v)
	}
	a, backup := m.regions[0].state, m.past[m.IntN(len(m.past))].state
	if joined := crdt.Join(a, backup); a.VV.Descends(backup.VV) && !bytes.Equal(crdt.AppendState(nil, joined), crdt.AppendState(nil, a)) {
		return fmt.Errorf("joining the backup from %v changed a cart that has its events", backup.Lifetime.Updated.Time())
	}
	return nil
}

// liveYears runs one history of about two years, and returns how often it compacted.
func liveYears(t *testing.T, seed uint64, compact func(Editor, *State) *crdt.Delta) (compactions int, err error) {
	m := &lifeModel{Rand: rand.New(rand.NewPCG(seed, 0)), t: t, compact: compact, now: newClock(), replicas: [2]crdt.ReplicaID{newReplicaID(), newReplicaID()}}
	m.regions[0] = version{state: Blank("ann", "EUR", m.now.now), added: map[string]bool{}, removed: map[string]bool{}}
	m.add(0)
	m.regions[1] = m.regions[0]
	for err = m.check(); err == nil && len(m.past) < 2*350; {
		m.now.advance(time.Duration(m.Int64N(int64(4 * day))))
		if err = m.step(); err == nil {
			m.background()
			err = m.check()
		}
	}
	return m.compactions, err
}

func TestCompactionHistories(t *testing.T) {
	total, seeds := 0, testutil.Size(3, 100)
	for _, seed := range testutil.Seeds(t, seeds) {
		compactions, err := liveYears(t, seed, func(by Editor, s *State) *crdt.Delta { return by.Compact(s) })
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		total += compactions
	}
	if testutil.DefaultSeeds() && total < 4*seeds {
		t.Errorf("%d histories compacted only %d times", seeds, total)
	}
}

func TestCompactionHistoriesFindWrongRules(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for name, compact := range map[string]func(Editor, *State) *crdt.Delta{
		"during a partition": func(by Editor, s *State) *crdt.Delta {
			by.CaughtUp = func() bool { return true }
			return by.Compact(s)
		},
		"without a proposal": func(by Editor, s *State) *crdt.Delta {
			if !by.Now.CompactionDue(s) || !by.mayDropHistory() {
				return nil
			}
			return by.event(s, s.Lifetime.Updated+1).Compact(s, by.Now.today(s)-cutoffAge, func(crdt.Register) bool { return false })
		},
	} {
		var err error
		for seed := uint64(0); seed < 50 && err == nil; seed++ {
			_, err = liveYears(t, seed, compact)
		}
		if err == nil {
			t.Errorf("the model check misses compaction %s", name)
		}
	}
}
