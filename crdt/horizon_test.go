package crdt

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"cartd/internal/testutil"
)

// The model runs random histories on three replicas, which prune at any time, lose and reorder deltas, and are restored
// from backups. Each state has a twin that received the same events without pruning. The twin is the oracle.

// pruning is the design under test: the production code, or that code with a planted bug.
type pruning struct {
	prune func(e Event, s *State, d *Delta, before Timestamp)
	join  func(a, b *State) *State
}

type twinState struct{ pruned, whole *State }

type twinDelta struct{ pruned, whole *Delta }

type pruningRun struct {
	pruning
	*rand.Rand
	now      Timestamp
	replicas [3]twinState
	ids      [3]ReplicaID
	deltas   []twinDelta
	states   []twinState // every state so far; any of them may be a backup or a device's context
	dropped  int
}

func (r *pruningRun) anyState() twinState { return r.states[r.IntN(len(r.states))] }

// command returns a random command, as a function that creates its delta.
func (r *pruningRun) command(at int) func(Event, *State) *Delta {
	key, name := string(rune('A'+r.IntN(3))), string(rune('p'+r.IntN(2)))
	switch r.IntN(8) {
	case 0, 1:
		return func(e Event, s *State) *Delta {
			d := e.Add(s, key, 1)
			e.WriteLine(d, key, name, fmt.Sprint(e.At), false)
			return d
		}
	case 2:
		return func(e Event, s *State) *Delta { return e.Add(s, key, 2) } // relies on the line's registers
	case 3:
		return func(e Event, s *State) *Delta { return e.Assign(s, key, 5) }
	case 4:
		l := r.replicas[at].pruned.Line(key)
		return func(e Event, s *State) *Delta {
			d := e.Touch(s)
			if l != nil && len(l.Registers) > 0 {
				e.RetractLine(d, key, l.Registers[0]) // backdated
			}
			return d
		}
	case 5:
		seen := r.anyState().pruned.VV
		return func(e Event, s *State) *Delta {
			e.Context, e.Narrowed = seen, true // an old device
			return e.Clear(s)
		}
	}
	return func(e Event, s *State) *Delta { return e.Remove(s, key) }
}

func (r *pruningRun) apply(at int, d twinDelta) error {
	s := r.replicas[at]
	sent, err := DecodeDelta(AppendDelta(nil, d.pruned))
	if err != nil {
		return err
	}
	pruned, err := s.pruned.Apply(sent)
	if errors.Is(err, ErrGap) {
		return nil
	}
	whole, err := s.whole.Apply(d.whole)
	r.replicas[at] = twinState{pruned, whole}
	return err
}

func (r *pruningRun) step(at int) error {
	s := r.replicas[at]
	switch n := r.IntN(12); {
	case n < 6:
		r.now += 10
		e, command := Event{Replica: r.ids[at], At: r.now}, r.command(at)
		d := twinDelta{command(e, s.pruned), command(e, s.whole)}
		if r.IntN(2) == 0 {
			r.prune(e, s.pruned, d.pruned, r.now-Timestamp(r.IntN(30)))
		}
		if d.pruned.Horizon != 0 {
			r.dropped++
			e.Observe(s.whole, d.whole)
			for _, l := range s.pruned.Lines {
				if after, _ := s.pruned.Apply(d.pruned); len(l.Counter) > 0 && after.Floor(l.Key) != l.Floor {
					return fmt.Errorf("pruning changed line %s, which was not removed", l.Key)
				}
			}
		}
		r.deltas = append(r.deltas, d)
		return r.apply(at, d)
	case n < 9 && len(r.deltas) > 0:
		d, next := r.deltas[r.IntN(len(r.deltas))], r.deltas[r.IntN(len(r.deltas))]
		if d.pruned.Adjoins(next.pruned) {
			d = twinDelta{Merge(d.pruned, next.pruned), Merge(d.whole, next.whole)}
		}
		return r.apply(at, d)
	case n < 11:
		other := r.anyState()
		joined := twinState{r.join(s.pruned, other.pruned), Join(s.whole, other.whole)}
		if r.IntN(2) == 0 {
			return r.apply(at, twinDelta{Difference(s.pruned, joined.pruned), Difference(s.whole, joined.whole)})
		}
		r.replicas[at] = joined
	default: // a restore
		r.replicas[at], r.ids[at] = r.anyState(), ReplicaID(r.Uint64())
	}
	return nil
}

func (r *pruningRun) check(s twinState) error {
	for _, whole := range s.whole.Lines {
		l := s.pruned.Line(whole.Key)
		if l == nil {
			l = new(Line)
		}
		if !slices.Equal(l.Counter, whole.Counter) {
			return fmt.Errorf("line %s has the entries %v, want %v", whole.Key, l.Counter, whole.Counter)
		}
		want := slices.DeleteFunc(slices.Clone(whole.Registers), func(w Register) bool { return w.Stamp.At < s.pruned.Floor(whole.Key) })
		if !slices.Equal(l.Registers, want) {
			return fmt.Errorf("line %s has the registers %v, want %v", whole.Key, l.Registers, want)
		}
	}
	fresh, err := DecodeState(AppendState(nil, s.pruned))
	if err != nil || fresh.Weight() != s.pruned.Weight() || !slices.Equal(fresh.order, s.pruned.order) {
		return fmt.Errorf("the state differs from its decoded form: %w", err)
	}
	a, b, c := s.pruned, r.anyState().pruned, r.anyState().pruned
	switch ab := r.join(a, b); {
	case !equal(ab, r.join(b, a)), !equal(r.join(a, a), a), !equal(r.join(ab, c), r.join(a, r.join(b, c))):
		return errors.New("the join breaks a lattice law")
	case slices.Equal(ab.VV, a.VV) && !equal(ab, a):
		return errors.New("states with equal version vectors differ")
	}
	return nil
}

// check runs one history, and returns how often it dropped lines.
func (p pruning) check(seed uint64) (dropped int, err error) {
	empty := twinState{new(State), new(State)}
	r := pruningRun{pruning: p, Rand: rand.New(rand.NewPCG(seed, 0)), now: 100, replicas: [3]twinState{empty, empty, empty}, ids: [3]ReplicaID{1, 2, 3}, states: []twinState{empty}}
	for i := 0; i < 60 && err == nil; i++ {
		at := r.IntN(len(r.replicas))
		if err = r.step(at); err == nil {
			r.states = append(r.states, r.replicas[at])
			err = r.check(r.replicas[at])
		}
	}
	return r.dropped, err
}

func TestPruningModel(t *testing.T) {
	total, seeds := 0, testutil.Size(200, 3000)
	for _, seed := range testutil.Seeds(t, seeds) {
		dropped, err := pruning{Event.Prune, Join}.check(seed)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		total += dropped
	}
	if testutil.DefaultSeeds() && total < seeds/2 {
		t.Errorf("%d histories dropped lines only %d times", seeds, total)
	}
}

func TestPruningModelCatchesBugs(t *testing.T) {
	afterPrune := func(bug func(s *State, d *Delta)) pruning {
		return pruning{join: Join, prune: func(e Event, s *State, d *Delta, before Timestamp) {
			e.Prune(s, d, before)
			if d.Horizon != 0 {
				bug(s, d)
			}
		}}
	}
	afterJoin := func(bug func(a, b *State, l *Line)) pruning {
		return pruning{prune: Event.Prune, join: func(a, b *State) *State {
			z := *Join(a, b)
			z.Lines = slices.Clone(z.Lines)
			for i, l := range z.Lines {
				z.Lines[i] = new(*l)
				bug(a, b, z.Lines[i])
			}
			z.derive(nil)
			return &z
		}}
	}
	for name, p := range map[string]pruning{
		"the horizon applies to live lines too": afterPrune(func(_ *State, d *Delta) {
			d.Lines = slices.DeleteFunc(d.Lines, func(l *Line) bool { return len(l.Counter) == 0 })
		}),
		"lines are deleted without a horizon": {prune: Event.Prune, join: func(a, b *State) *State {
			forgetful := *a
			forgetful.Horizon = 0
			return Join(&forgetful, b)
		}},
		"a floor drops concurrent entries": afterJoin(func(a, b *State, l *Line) {
			if a.Floor(l.Key) != b.Floor(l.Key) && l.First != 0 {
				l.Counter = nil
			}
		}),
		"a stale replica brings back registers": afterJoin(func(_, b *State, l *Line) {
			if stale := b.Line(l.Key); stale != nil {
				l.Registers = Registers(nil).join(l.Registers, stale.Registers)
			}
		}),
		"First joins across floors": afterJoin(func(a, b *State, l *Line) {
			if x, y := a.Line(l.Key), b.Line(l.Key); x != nil && y != nil {
				l.First = minNonzero(x.First, y.First)
			}
		}),
	} {
		var err error
		for seed := uint64(0); seed < 300 && err == nil; seed++ {
			_, err = p.check(seed)
		}
		if err == nil {
			t.Errorf("the model check misses the bug %q", name)
		}
	}
}
