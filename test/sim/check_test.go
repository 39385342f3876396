package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/gossip/replication"
	"cartd/internal/base/slots"
)

// checker tracks the expected contents of all carts, and checks every observed state against the invariants.
type checker struct {
	world       *world
	subjects    []*trackedCart // in creation order
	byID        map[rules.ID]*trackedCart
	lostCommits []lostCommit // commits that a database has lost and that must be saved again
	staleLoads  []staleLoad
}

// lostCommit records the events of a cart that a database had before a rollback, failover or wipe.
type lostCommit struct {
	database *database
	subject  *trackedCart
	extent   extent
	retained bool // lost in a failover; the nodes may have it only as a retained write, not in a resident cart
}

// trackedCart is the simulation's record of one cart.
type trackedCart struct {
	id      rules.ID
	label   string
	token   rules.Token
	model   model
	bytes   map[string]uint64 // hash of each observed state's encoding, keyed by version vector
	checked map[*crdt.State]bool
	shown   crdt.VV // events that any response has shown
	acked   crdt.VV // events of acknowledged writes; a subset of shown
	erasing bool    // an erasure was requested
	erased  bool    // an erasure was acknowledged

	confirmed      []confirmation
	reachableSince map[route]time.Duration
}

// authored applies the request q to the cart's model, and checks that the delta d, which n created for q, has the
// expected dots.
func (c *checker) authored(n *node, id rules.ID, q *request, d *crdt.Delta) {
	w := c.world
	if q.subject == nil {
		q.subject = &trackedCart{
			id: id, label: fmt.Sprintf("c%d", len(c.subjects)), bytes: map[string]uint64{}, checked: map[*crdt.State]bool{},
			reachableSince: map[route]time.Duration{},
		}
		q.subject.model.replicas = map[crdt.ReplicaID][]int{}
		c.subjects = append(c.subjects, q.subject)
		c.byID[id] = q.subject
	}
	s := q.subject
	if d.Erased {
		s.erasing = true
		w.trace("%s %s erased by %s", n.name(), s.label, q.session)
		return
	}
	own := crdt.Dot{}
	for _, e := range d.VV {
		if d.Base.Get(e.Replica) < e.Seq {
			if own.Seq > 0 {
				w.fail("model", "%s: one request created events of two replicas", s.label)
				return
			}
			own = e
		}
	}
	before := d.Base.Get(own.Replica)
	if known := uint64(len(s.model.replicas[own.Replica])); known != before {
		w.fail("unique-dots", "%s: %s created event %d of replica %016x, which already has %d events", s.label, n.name(), before+1, uint64(own.Replica), known)
		return
	}
	after := n.memory(id).latest
	seen, err := s.model.eventsOf(nil, slices.DeleteFunc(slices.Clone(after.VV), func(e crdt.Dot) bool { return e.Replica == own.Replica }))
	if err != nil {
		w.fail("unique-dots", "%s: %s has an unknown event: %v", s.label, n.name(), err)
		return
	}
	for _, i := range s.model.replicas[own.Replica] {
		seen = seen.with(i)
	}
	by := &author{replica: own.Replica, seen: seen}
	if q.contextVV != nil {
		by.narrowed = true
		by.context, _ = s.model.eventsOf(nil, q.contextVV)
	}
	at := func(dot crdt.Dot) crdt.Timestamp {
		for _, l := range d.Lines {
			for _, e := range l.Counter {
				if e.Dot == dot {
					return e.At
				}
			}
		}
		return 0
	}
	first := len(s.model.events)
	if q.kind == toCreate {
		s.model.create(by)
	}
	for i, step := range q.steps {
		s.model.execute(by, step, q.operation(i), at)
	}
	if made := uint64(len(s.model.replicas[own.Replica])); made != own.Seq {
		w.fail("model", "%s: %s created %d events for %v, want %d", s.label, n.name(), own.Seq-before, q.steps, made-before)
	}
	q.made = own
	for i := range s.model.events[first:] {
		w.trace("%s %s %s by %s", n.name(), s.label, s.model.events[first+i].String(), q.session)
	}
}

// create records a cart's first event, which has no entry.
func (m *model) create(by *author) {
	m.events = append(m.events, event{kind: create, dot: crdt.Dot{Replica: by.replica, Seq: 1}})
	m.replicas[by.replica] = []int{len(m.events) - 1}
	by.seen = by.seen.with(len(m.events) - 1)
}

// state checks an observed state of a cart against the model. where names the place of the observation in failure
// messages.
func (c *checker) state(id rules.ID, state *crdt.State, where string) {
	s := c.byID[id]
	if state == nil || s == nil || s.checked[state] || c.world.failed() {
		return
	}
	s.checked[state] = true
	w := c.world
	if state.Erased {
		if !s.erasing {
			w.fail("lost-write", "%s is erased at %s, but no client requested that", s.label, where)
		}
		return
	}
	key := string(crdt.AppendState(nil, &crdt.State{VV: state.VV}))
	hash := xxhash.Sum64(crdt.AppendState(nil, state))
	if known, found := s.bytes[key]; found && known != hash {
		w.fail("equal-bytes", "%s at %s has the same version vector as another state but a different encoding: %v", s.label, where, state.VV)
		return
	} else if found {
		return
	}
	s.bytes[key] = hash
	visible, err := s.model.eventsOf(nil, state.VV)
	if err != nil {
		w.fail("unique-dots", "%s at %s: %v", s.label, where, err)
		return
	}
	r := s.model.read(visible)
	if checker, problem := r.compareEntries(state); problem == "" {
		c.compareShown(s, r, state, where)
	} else {
		w.fail(checker, "%s at %s: %s", s.label, where, problem)
	}
}

// compareEntries compares the state's live entries with the model's. If they differ, it returns the name of the failing
// checker and a description.
func (r reading) compareEntries(state *crdt.State) (checker, problem string) {
	live := map[crdt.Dot]string{}
	for _, l := range state.Lines {
		for _, e := range l.Counter {
			live[e.Dot] = fmt.Sprint(l.Key, " ", e.N)
		}
	}
	for _, m := range state.Members {
		live[m.Dot] = fmt.Sprint("code ", m.Value)
	}
	r.visible.each(func(i int) {
		e := &r.m.events[i]
		is, found := live[e.dot]
		delete(live, e.dot)
		want := fmt.Sprint(e.line, " ", e.n)
		if e.kind == putCode {
			want = fmt.Sprint("code ", e.line)
		}
		switch {
		case problem != "":
		case found && (!e.entry || r.dead.has(i)):
			checker, problem = "resurfaced", fmt.Sprintf("%v is live, but was canceled", e)
		case !found && e.entry && !r.dead.has(i):
			checker, problem = "lost-write", fmt.Sprintf("%v has no entry, but no event canceled it", e)
		case found && is != want:
			checker, problem = "quantity", fmt.Sprintf("%v has the wrong entry %q", e, is)
		}
	})
	if problem == "" && len(live) > 0 {
		return "resurfaced", fmt.Sprintf("entries %v belong to events that are not in the state", live)
	}
	return checker, problem
}

// compareShown checks the state's quantities and discount codes against the model.
func (c *checker) compareShown(s *trackedCart, r reading, state *crdt.State, where string) {
	lines, codes := map[string]int64{}, map[string]bool{}
	for _, l := range state.Lines {
		if q := state.Quantity(l); q > 0 {
			lines[l.Key] = q
		}
	}
	for _, m := range state.Members {
		if state.Counts(m.Dot) {
			codes[m.Value] = true
		}
	}
	same := func(r reading) bool { return maps.Equal(r.lines(), lines) && maps.Equal(r.codes(), codes) }
	if same(r) {
		return
	}
	checker, twins := "quantity", r
	twins.countRetries = true
	if same(twins) {
		checker = "counted-twice"
	}
	c.world.fail(checker, "%s at %s: got %v %v, want %v %v", s.label, where, lines, codes, r.lines(), r.codes())
}

// checkResponse checks a state that n returned for the request q: it must be safe, include the cart's first event, and
// honor the session's guarantees.
func (c *checker) checkResponse(n *node, q *request, state *crdt.State, replayed bool) {
	s, w := q.subject, c.world
	c.state(s.id, state, n.name())
	if w.failed() {
		return
	}
	visible, err := s.model.eventsOf(nil, state.VV)
	if err != nil {
		w.fail("unique-dots", "%s: %v", s.label, err)
		return
	}
	c.checkHeld(s, extent{visible, state.Erased}, fmt.Sprintf("the state that %s returned for %s", n.name(), s.label))
	if !state.Erased && !visible.has(0) {
		w.fail("part", "%s returned a state of %s without its first event: %v", n.name(), s.label, state.VV)
	}
	s.shown = s.shown.Join(state.VV)
	if q.made.Seq > 0 {
		s.acked = s.acked.Join(crdt.VV{q.made})
	}
	switch {
	case !state.VV.Descends(q.contextVV):
		w.fail("session", "%s returned to %s a state without events that the session had seen:%s", n.name(), q.session, s.model.listMissing(state.VV, q.contextVV))
	case q.made.Seq > 0 && !state.VV.Has(q.made):
		w.fail("session", "%s does not see its own write at %s", q.session, n.name())
	case replayed && q.key != "" && !slices.ContainsFunc(s.model.events, func(e event) bool {
		return e.operation == q.operation(0) && state.VV.Has(e.dot)
	}):
		w.fail("lost-write", "%s reported %s as a replay, but the returned state does not include it", n.name(), q.key)
	}
}

// checkHeld checks that the events in want are safe: a database or enough live processes in any region must hold them.
// Each recent crash lowers the required number of processes by one.
func (c *checker) checkHeld(s *trackedCart, want extent, name string) {
	w := c.world
	retained := c.retained(s) // the came-back checker covers these events
	if retained.covers(want) {
		return
	}
	want.events = want.events.less(retained.events)
	need := max(1, w.plan.tolerate+1-len(w.exposed))
	missing, erasureAtRisk := c.underReplicated(s, want, need, w.live(), w.databases())
	switch {
	case want.erased && erasureAtRisk:
		w.fail("dirty-read", "%s: the erasure is held neither by %d live processes nor by a database", name, need)
	case missing.len() > 0:
		w.fail("dirty-read", "%s is held neither by %d live processes nor by a database:%s", name, need, s.model.list(missing))
	}
}

// databases returns the shared database of each region.
func (w *world) databases() (all []*database) {
	for _, r := range w.regions {
		all = append(all, r.database)
	}
	return all
}

// underReplicated returns the events in want that are in none of the databases and are held by fewer than need of the
// live processes. Processes that have announced their departure do not count. If want is erased, erasureAtRisk reports
// the same for the erasure.
func (c *checker) underReplicated(s *trackedCart, want extent, need int, live []*node, databases []*database) (missing set, erasureAtRisk bool) {
	w := c.world
	missing = want.events
	for _, d := range databases {
		stored, err := d.holds(s)
		if err != nil {
			w.fail("unique-dots", "%s in the database: %v", s.label, err)
		}
		if stored.erased {
			return nil, false
		}
		missing = missing.less(stored.events)
	}
	if missing.len() == 0 && !want.erased {
		return nil, false
	}
	holders, erased := map[int]int{}, 0
	for _, n := range live {
		if n.left {
			continue
		}
		e, err := n.holds(s)
		if err != nil {
			w.fail("unique-dots", "%s at %s: %v", s.label, n.name(), err)
		}
		if e.erased {
			erased++
		}
		missing.each(func(i int) {
			if e.erased || e.events.has(i) {
				holders[i]++
			}
		})
	}
	short := set{}
	missing.each(func(i int) {
		if holders[i] < need {
			short = short.with(i)
		}
	})
	return short, erased < need
}

// settle clears the list of recent crashes once they no longer reduce fault tolerance. No frame from a crashed process
// may still be in flight, and one of the following must be true:
//
//   - Every known event is as safe as if the processes were still alive.
//   - With a shared database, the replacements are ready and the cluster looks healthy, so an operator would proceed. A
//     survivor may then still be the only holder of a write.
func (c *checker) settle() {
	w := c.world
	if len(w.exposed) == 0 {
		return
	}
	live := w.live()
	for _, n := range live {
		for _, dead := range w.exposed {
			if n.ends[dead.member.Start] != nil {
				return
			}
		}
	}
	if w.plan.shared && w.healthy() && !slices.ContainsFunc(w.exposed, func(dead *node) bool { return dead.machine.process == dead || !dead.machine.process.complete }) {
		w.count["replaced"]++
		w.exposed = nil
		return
	}
	for _, s := range c.subjects {
		known := extent{}
		for _, n := range live {
			e, _ := n.holds(s)
			known.join(e)
		}
		missing, erasureAtRisk := c.underReplicated(s, known, w.plan.tolerate+1, live, w.databases())
		if known.erased && erasureAtRisk || !known.erased && missing.len() > 0 {
			return
		}
	}
	w.exposed = nil
}

// inMemory reports whether more than tolerate of the cart's owners in r have the events in want in a resident cart.
func (c *checker) inMemory(r *region, s *trackedCart, want extent) bool {
	n := 0
	for _, p := range r.owners(s.id) {
		memory := p.memory(s.id)
		var e extent
		if state := memory.state(); state != nil && e.add(&s.model, nil, state.VV, state.Erased) == nil && e.covers(want) {
			n++
		}
	}
	return n > c.world.plan.tolerate
}

// cameBack reports whether all commits that databases lost have been saved again. It stops tracking those that have.
func (c *checker) cameBack() bool {
	c.lostCommits = slices.DeleteFunc(c.lostCommits, func(d lostCommit) bool {
		stored, err := d.database.holds(d.subject)
		return err == nil && stored.covers(d.extent)
	})
	return len(c.lostCommits) == 0
}

// awaitsResave reports whether the database has lost commits of the cart s that are still tracked as missing.
func (c *checker) awaitsResave(database *database, s *trackedCart) bool {
	return slices.ContainsFunc(c.lostCommits, func(d lostCommit) bool { return d.database == database && d.subject == s })
}

// checkAll checks the states in every node's memory, and that all events that clients have seen are still safe.
func (c *checker) checkAll() {
	for _, s := range c.subjects {
		shown, _ := s.model.eventsOf(nil, s.shown)
		c.checkHeld(s, extent{shown, s.erased}, "the state that clients saw of "+s.label)
		c.stillConfirmed(s)
		for _, n := range c.world.live() {
			memory := n.memory(s.id)
			c.state(s.id, memory.latest, n.name()+"'s memory")
			c.state(s.id, memory.durable, n.name()+"'s memory")
		}
	}
}

// differences describes an owner that is missing events that another process has, or returns "" if the owners have
// converged. If stored is true, events in the databases count too. Events whose base was never acknowledged and died
// with its author are ignored.
func (c *checker) differences(stored bool) string { return c.differencesExcept(nil, stored) }

// differencesExcept is like differences, but ignores the excused carts.
func (c *checker) differencesExcept(excused []*trackedCart, stored bool) string {
	w := c.world
	live := w.live()
	subjects := slices.DeleteFunc(slices.Clone(c.subjects), func(s *trackedCart) bool { return slices.Contains(excused, s) })
	for _, s := range subjects {
		var all knowledge
		stores := make([]knowledge, len(w.regions))
		for i, r := range w.regions {
			stores[i] = r.database.knowledge(s.id)
			if stored {
				all.join(stores[i])
			}
		}
		kept := make([]knowledge, len(live))
		for i, n := range live {
			memory := n.memory(s.id)
			kept[i].add(memory.state(), memory.fragments)
			loads := n.owns(s.id) && !memory.resident
			if loads && n.machine.file != nil {
				kept[i].join(n.machine.file.knowledge(s.id))
			}
			all.join(kept[i])
			if loads { // a read would load the database's events, but the node cannot replicate them before that
				kept[i].join(stores[n.region().number])
			}
		}
		newest := all.whole()
		for i, n := range live {
			switch has := kept[i].whole(); {
			case !n.owns(s.id):
			case newest.Erased && !has.Erased:
				return fmt.Sprintf("%s does not know that %s is erased", n.name(), s.label)
			case !newest.Erased && !has.VV.Descends(newest.VV):
				return fmt.Sprintf("%s is missing events of %s:%s", n.name(), s.label, s.model.listMissing(has.VV, newest.VV))
			}
		}
	}
	if w.logMode() {
		return c.ownersDiffer(subjects)
	}
	return c.digestsDiffer(excused)
}

// ownersDiffer describes two owners of a cart that have different states of it, or returns "" if there are none. An
// owner that does not have the cart in memory has the state that it would load.
func (c *checker) ownersDiffer(subjects []*trackedCart) string {
	live := c.world.live()
	for _, s := range subjects {
		var first *node
		var want crdt.State
		for _, n := range live {
			if !n.owns(s.id) {
				continue
			}
			var k knowledge
			if memory := n.memory(s.id); memory.resident {
				k.add(memory.state(), nil)
			} else {
				k.add(n.store.last(s.id).state, memory.fragments)
			}
			if has := k.whole(); first == nil {
				first, want = n, has
			} else if !sameVersion(&has, &want) {
				return fmt.Sprintf("%s has %s at %s, but %s at %s", s.label, c.world.vector(&want), first.name(), c.world.vector(&has), n.name())
			}
		}
	}
	return ""
}

// storesDiffer describes two regions whose databases have different states of a cart, or returns "" if there are none.
func (c *checker) storesDiffer() string {
	w := c.world
	first := w.regions[0].database
	for _, s := range c.subjects {
		for _, d := range w.databases()[1:] {
			if a, b := first.last(s.id).state, d.last(s.id).state; !sameVersion(a, b) {
				return fmt.Sprintf("%s has %s in %s, but %s in %s", s.label, w.vector(a), first.name, w.vector(b), d.name)
			}
		}
	}
	return ""
}

const digestsOf = "the digests of"

// digestsDiffer describes two owners of a slot whose digests differ, or returns "" if there are none. It ignores the slots of
// the excused carts.
func (c *checker) digestsDiffer(excused []*trackedCart) string {
	live := c.world.live()
	var ignored [replication.Slots]bool
	for _, s := range excused {
		ignored[slots.Of(s.id)] = true
	}
	var first [replication.Slots]*node
	var digest [replication.Slots]uint64
	for _, n := range live {
		for slot, d := range n.service.Digests() {
			switch {
			case !has(&n.own, slot), ignored[slot]:
			case first[slot] == nil:
				first[slot], digest[slot] = n, d
			case d != digest[slot]:
				return fmt.Sprintf(digestsOf+" %s and %s differ: %s", first[slot].name(), n.name(), c.versions(slot, first[slot], n))
			}
		}
	}
	return ""
}

// versions lists the carts of a slot that have different versions in the indexes of a and b.
func (c *checker) versions(slot int, a, b *node) (list string) {
	for _, s := range c.subjects {
		if slots.Of(s.id) != slot {
			continue
		}
		version := func(n *node) (v uint64) {
			n.service.EachVersion(s.id, func(id [16]byte, version uint64) bool {
				if id == s.id {
					v = version
				}
				return id != s.id
			})
			return v
		}
		if x, y := version(a), version(b); x != y {
			list += fmt.Sprintf("%s %016x %016x, ", s.label, x, y)
		}
	}
	return list
}

// stillPending describes a process with changes that are not yet durable, and so are hidden from readers. It returns ""
// if there is none.
func (c *checker) stillPending() string {
	for _, s := range c.subjects {
		for _, n := range c.world.live() {
			memory := n.memory(s.id)
			if memory.latest != memory.durable {
				return fmt.Sprintf("%s still has pending changes of %s", n.name(), s.label)
			}
		}
	}
	return ""
}

// unsaved describes a live process with changes that its store is missing, or returns "" if there is none.
func (c *checker) unsaved() string {
	w := c.world
	for _, s := range c.subjects {
		for _, n := range w.live() {
			database := n.region().database
			if n.machine.file != nil {
				database = n.machine.file
			}
			stored, _ := database.holds(s)
			e, _ := n.holds(s)
			if e.erased && !stored.erased || !stored.erased && !e.events.within(stored.events) {
				return fmt.Sprintf("%s has changes of %s that are not saved in %s", n.name(), s.label, database.name)
			}
		}
	}
	return ""
}

// final checks that a state that n returned at the end of the run includes every acknowledged write and erasure, and
// every event that a client has seen.
func (c *checker) final(n *node, s *trackedCart, state *crdt.State) {
	w := c.world
	c.state(s.id, state, n.name()+" at the end")
	switch {
	case state.Erased:
	case s.erased:
		w.fail("resurfaced", "%s reappeared at %s after it was erased", s.label, n.name())
	case !state.VV.Descends(s.acked):
		w.fail("lost-write", "%s at %s has lost acknowledged writes:%s", s.label, n.name(), s.model.listMissing(state.VV, s.acked))
	case !state.VV.Descends(s.shown):
		w.fail("dirty-read", "%s at %s has lost events that clients saw:%s", s.label, n.name(), s.model.listMissing(state.VV, s.shown))
	}
}
