package crdt

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"cartd/internal/base/pack"
	"cartd/internal/testutil"
)

// The model runs random histories on three replicas, which compact as far as is allowed, lose and reorder deltas, adopt
// other states, and are restored from backups. Each state has a twin that is never compacted, which is the oracle.

// compaction is the design under test: the production code, or that code with a planted bug.
type compaction struct {
	join        func(a, b *State) *State
	hasty       bool // the cutoff ignores events that the author lacks
	sameReplica bool // replicas write for longer than a day
}

type compactionRun struct {
	compaction
	*rand.Rand
	today    Day
	now      Timestamp
	replicas [3]twinState
	ids      [3]ReplicaID
	all      VV // every event so far
	deltas   []twinDelta
	states   []twinState // every state so far; any of them may be a backup
	dropped  int
}

func (r *compactionRun) anyState() twinState { return r.states[r.IntN(len(r.states))] }

// event returns the next event of a replica. Some of the first day's have no date, like those of earlier releases.
func (r *compactionRun) event(at int) Event {
	s := r.replicas[at].pruned
	if date := s.VV.Date(r.ids[at]); date == 0 || date < r.today && !r.sameReplica {
		r.ids[at] = ReplicaID(r.Uint64())
	}
	r.now = max(r.now, r.today.Start()) + 10
	e := Event{Replica: r.ids[at], At: r.now, Day: r.today}
	if r.today == firstModelDay && s.VV.Cutoff() == 0 && s.VV.Get(e.Replica) == 0 && r.IntN(2) == 0 {
		e.Day = 0
	}
	return e
}

// command returns a random command, as a function that creates its delta.
func (r *compactionRun) command(e Event) func(*State) *Delta {
	key, guestID, deleted := string(rune('A'+r.IntN(2))), ReplicaID(r.Uint64()), r.IntN(2) == 0
	switch r.IntN(9) {
	case 0:
		return func(s *State) *Delta { return e.Add(s, key, 1) }
	case 1:
		e.Operation = OperationID{byte(1 + r.IntN(200))}
		return func(s *State) *Delta { return e.Assign(s, key, 5) }
	case 2:
		return func(s *State) *Delta { return e.Insert(s, key) }
	case 3, 4:
		return func(s *State) *Delta {
			d := e.Touch(s)
			e.Write(d, key, "", deleted)
			return d
		}
	case 5:
		return func(s *State) *Delta {
			guest := Event{Replica: guestID, At: 1}.Assign(new(State), key, 3)
			guest.VV = guest.VV.Onto(s.VV, e.Day)
			joined := Join(s, &guest.State)
			d := e.Cancel(joined, nil)
			e.Adopt(d, guestID, fmt.Sprint(guestID))
			return Merge(Difference(s, joined), d)
		}
	}
	return func(s *State) *Delta {
		d := e.Reset(s, func(Register) bool { return false })
		e.Forget(s, d, olderThan(e.At))
		return d
	}
}

func (r *compactionRun) apply(at int, d twinDelta) error {
	s := r.replicas[at]
	sent, err := DecodeDelta(AppendDelta(nil, d.pruned))
	if err != nil {
		return err
	}
	compacted, gap := s.pruned.Apply(sent)
	whole, wantGap := s.whole.Apply(d.whole)
	if !errors.Is(gap, wantGap) {
		return fmt.Errorf("applying a delta: got %w, want %w", gap, wantGap)
	}
	if gap == nil {
		r.replicas[at] = twinState{compacted, whole}
	}
	return nil
}

func (r *compactionRun) publish(at int, d twinDelta) error {
	r.deltas, r.all = append(r.deltas, d), r.all.Join(d.whole.VV)
	return r.apply(at, d)
}

// compact compacts a replica up to the day of the oldest event that it lacks.
func (r *compactionRun) compact(at int) error {
	s, e, cutoff := r.replicas[at], r.event(at), r.today
	for last := range r.all.Latest() {
		if !s.whole.VV.Has(last) && !r.hasty {
			cutoff = min(cutoff, r.all.Date(last.Replica))
		}
	}
	if cutoff <= firstModelDay {
		return nil
	}
	d := e.Compact(s.pruned, cutoff, func(r Register) bool { return r.Deleted || strings.HasPrefix(r.Name, OriginPrefix) })
	r.dropped += len(s.pruned.VV) - len(s.pruned.VV.without(d.VV))
	whole, _ := s.whole.Apply(e.Touch(s.whole))
	return r.publish(at, twinDelta{d, &Delta{State: *whole}})
}

func (r *compactionRun) step(at int) error {
	s := r.replicas[at]
	switch n := r.IntN(20); {
	case n < 7:
		command := r.command(r.event(at))
		return r.publish(at, twinDelta{command(s.pruned), command(s.whole)})
	case n < 9:
		r.today++
	case n < 11:
		for _, other := range r.states {
			r.replicas[at] = twinState{r.join(r.replicas[at].pruned, other.pruned), Join(r.replicas[at].whole, other.whole)}
		}
		return r.compact(at)
	case n < 13:
		return r.compact(at)
	case n < 17 && len(r.deltas) > 0:
		d, next := r.deltas[r.IntN(len(r.deltas))], r.deltas[r.IntN(len(r.deltas))]
		if d.pruned.Adjoins(next.pruned) && d.whole.Adjoins(next.whole) {
			d = twinDelta{Merge(d.pruned, next.pruned), Merge(d.whole, next.whole)}
		}
		return r.apply(at, d)
	case n < 19:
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

// contents describes what s holds, apart from its history.
func contents(s *State) string {
	b := fmt.Append(nil, s.Members, s.Operations)
	for _, l := range s.Lines {
		b = fmt.Append(b, l.Key, l.Counter, s.Quantity(l))
	}
	for _, r := range s.Registers {
		if _, isOrigin := adoptedBy(r); !r.Deleted && !isOrigin {
			b = fmt.Append(b, r)
		}
	}
	return string(b)
}

func (r *compactionRun) check(s twinState) error {
	if got, want := contents(s.pruned), contents(s.whole); got != want {
		return fmt.Errorf("the state has %s, want %s", got, want)
	}
	other := r.anyState()
	a, b, c := s.pruned, other.pruned, r.anyState().pruned
	switch ab := r.join(a, b); {
	case !equal(ab, r.join(b, a)), !equal(r.join(a, a), a), !equal(r.join(ab, c), r.join(a, r.join(b, c))):
		return errors.New("the join breaks a lattice law")
	case slices.Equal(ab.VV, a.VV) && !equal(ab, a):
		return errors.New("states with equal version vectors differ")
	case !slices.Equal(ab.VV, a.VV.Join(b.VV)):
		return errors.New("the join of the vectors is not the vector of the join")
	case a.VV.Descends(b.VV) != s.whole.VV.Descends(other.whole.VV):
		return errors.New("compaction changed the order of two vectors")
	}
	return nil
}

const firstModelDay = Day(100)

// check runs one history, and returns how many entries of version vectors it dropped.
func (c compaction) check(seed uint64) (dropped int, err error) {
	empty := twinState{new(State), new(State)}
	r := compactionRun{compaction: c, Rand: rand.New(rand.NewPCG(seed, 0)), today: firstModelDay, replicas: [3]twinState{empty, empty, empty}, states: []twinState{empty}}
	for i := 0; i < 80 && err == nil; i++ {
		at := r.IntN(len(r.replicas))
		if err = r.step(at); err == nil {
			r.states = append(r.states, r.replicas[at])
			err = r.check(r.replicas[at])
		}
	}
	return r.dropped, err
}

func TestCompactionModel(t *testing.T) {
	total, seeds := 0, testutil.Size(100, 5000)
	for _, seed := range testutil.Seeds(t, seeds) {
		dropped, err := compaction{join: Join}.check(seed)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		total += dropped
	}
	if testutil.DefaultSeeds() && total < 10*seeds {
		t.Errorf("%d histories dropped only %d entries", seeds, total)
	}
}

func TestCompactionModelCatchesBugs(t *testing.T) {
	for name, c := range map[string]compaction{
		"the cutoff passes a missing event": {join: Join, hasty: true},
		"replicas write after their day":    {join: Join, sameReplica: true},
		"a backup revives dropped replicas": {join: func(a, b *State) *State {
			uncut := *a
			uncut.VV = slices.DeleteFunc(slices.Clone(a.VV), func(d Dot) bool { return d.Replica == cutoffID })
			return Join(&uncut, b)
		}},
		"a backup revives deleted registers": {join: func(a, b *State) *State {
			z := *Join(a, b)
			listed := filter(b.Registers, func(r Register) bool { return z.VV.Has(r.Stamp.Dot) })
			z.Registers = Registers(nil).join(z.Registers, listed)
			return &z
		}},
	} {
		var err error
		for seed := uint64(0); seed < 300 && err == nil; seed++ {
			_, err = c.check(seed)
		}
		if err == nil {
			t.Errorf("the model check misses the bug %q", name)
		}
	}
}

// In the stored format, dates need no flag, but a cutoff has one.
func TestOnlyACutoffNeedsANewFlag(t *testing.T) {
	flags := func(s *State) (flags uint64) {
		r := decoder{Reader: pack.NewCanonicalReader(AppendState(nil, s), ErrMalformed)}
		r.Uint()
		return r.Uint()
	}
	dated, _ := new(State).Apply(Event{Replica: 1, At: 1, Day: 5}.Add(new(State), "A", 1))
	compacted, _ := dated.Apply(Event{Replica: 2, At: 2, Day: 9}.Compact(dated, 7, func(Register) bool { return false }))
	if flags(dated) != 0 || flags(compacted) != flagCutoff {
		t.Errorf("got the flags %#x and %#x, want 0 and %#x", flags(dated), flags(compacted), flagCutoff)
	}
}
