package sim

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/offheap"
)

// memory is a snapshot of one cart in a process's memory. It is read by reflection, because asking the Service would
// load the cart.
type memory struct {
	resident, nonOwned bool
	latest, durable    *crdt.State // nil while the cart is idle
	pending            int         // the number of changes between them
	idle               []byte
	fragments          []*crdt.Delta
}

func (n *node) memory(id rules.ID) (mem memory) {
	key := reflect.ValueOf(id)
	shard := field(n.table(), "shards").Index(int(id[0]))
	if r := field(shard, "carts").MapIndex(key); r.IsValid() {
		r = r.Elem()
		mem.resident, mem.nonOwned = true, field(shard, "nonOwned").MapIndex(key).IsValid()
		mem.latest = (*crdt.State)(field(r, "latest").UnsafePointer())
		mem.pending = field(r, "pending").Len()
		mem.durable = (*crdt.State)(field(r, "durable").UnsafePointer())
	}
	slot := field(shard, "slots").Index(int(id[1] >> 4))
	if c, ok := (*offheap.Log)(field(slot, "idle").Addr().UnsafePointer()).Get(id); ok {
		const tenureAt, stateAt = 16, 21 // offsets in package resident's encoding of an idle cart
		mem.resident, mem.idle = true, slices.Clone(c[stateAt:])
		mem.nonOwned = uint64(binary.LittleEndian.Uint32(c[tenureAt:])) != field(slot, "tenure").Uint()
	}
	if f := field(shard, "fragments").MapIndex(key); f.IsValid() {
		deltas := f.Elem().FieldByName("deltas")
		for i := range deltas.Len() {
			for b := deltas.Index(i).FieldByName("encoded").Bytes(); len(b) > 0; {
				const header = 12 // package resident's deltaHeader
				n := header + binary.BigEndian.Uint32(b)
				d, err := crdt.DecodeDelta(b[header:n])
				if err != nil {
					panic(err)
				}
				mem.fragments, b = append(mem.fragments, d), b[n:]
			}
		}
	}
	return mem
}

// table returns the Service's resident.Table.
func (n *node) table() reflect.Value { return field(reflect.ValueOf(n.service).Elem(), "table").Elem() }

// fieldIndexes caches the lookups of field, which would otherwise take much of a run's time.
var fieldIndexes = map[fieldName][]int{}

type fieldName struct {
	of   reflect.Type
	name string
}

// field is like v.FieldByName.
func field(v reflect.Value, name string) reflect.Value {
	key := fieldName{v.Type(), name}
	index := fieldIndexes[key]
	if index == nil {
		f, found := key.of.FieldByName(name)
		if !found {
			panic(fmt.Sprintf("%v has no field %s", key.of, name))
		}
		index, fieldIndexes[key] = f.Index, f.Index
	}
	return v.FieldByIndex(index)
}

// mayLoad reports whether a request for the cart may have to wait for the store, because the cart is not resident or is
// a non-owned copy.
func (n *node) mayLoad(id rules.ID) bool {
	mem := n.memory(id)
	return !mem.resident || mem.nonOwned
}

// ticks returns the Service's counter of janitor ticks.
func (n *node) ticks() *atomic.Int64 {
	return (*atomic.Int64)(field(n.table(), "ticks").Addr().UnsafePointer())
}

// budget returns the Service's memory budget.
func (n *node) budget() *int64 {
	return (*int64)(field(field(n.table(), "memory"), "budget").Addr().UnsafePointer())
}

// state returns the cart's latest state, decoding it if the cart is idle. It returns nil if the cart is not resident.
func (m *memory) state() *crdt.State {
	if m.idle == nil {
		return m.latest
	}
	s, err := crdt.DecodeState(m.idle)
	if err != nil {
		return nil
	}
	return s
}

// extent is a set of a cart's events. If erased is set, it counts as containing all events.
type extent struct {
	events set
	erased bool
}

// add adds the events between the version vectors base and end, and an erasure if erased is true.
func (e *extent) add(m *model, base, end crdt.VV, erased bool) error {
	e.erased = e.erased || erased
	more, err := m.eventsOf(base, end)
	e.events = e.events.union(more)
	return err
}

// join adds all of o to e.
func (e *extent) join(o extent) { e.events, e.erased = e.events.union(o.events), e.erased || o.erased }

// covers reports whether e contains all of o.
func (e extent) covers(o extent) bool { return e.erased || !o.erased && o.events.within(e.events) }

// holds returns the events of a cart that the process has in memory or in its local store.
func (n *node) holds(s *trackedCart) (e extent, err error) {
	memory := n.memory(s.id)
	if state := memory.state(); state != nil {
		err = e.add(&s.model, nil, state.VV, state.Erased)
	}
	for _, d := range memory.fragments {
		if err == nil {
			err = e.add(&s.model, d.Base, d.VV, d.Erased)
		}
	}
	if n.machine.file != nil && err == nil {
		var file extent
		file, err = n.machine.file.holds(s)
		e.join(file)
	}
	return e, err
}

// holds returns the events of a cart that the database has committed, including those in fragments.
func (d *database) holds(s *trackedCart) (e extent, err error) {
	r := d.last(s.id)
	if r.state != nil {
		err = e.add(&s.model, nil, r.state.VV, r.state.Erased)
	}
	for _, f := range r.fragments {
		if err == nil {
			err = e.add(&s.model, f.Base, f.VV, f.Erased)
		}
	}
	return e, err
}

// knowledge combines the states and fragments of a cart from one or more places.
type knowledge struct {
	vv        crdt.VV
	erased    bool
	fragments []*crdt.Delta
}

func (k *knowledge) add(state *crdt.State, fragments []*crdt.Delta) {
	if state != nil {
		k.vv, k.erased = k.vv.Join(state.VV), k.erased || state.Erased
	}
	k.fragments = append(k.fragments, fragments...)
}

func (k *knowledge) join(o knowledge) {
	k.add(&crdt.State{VV: o.vv, Erased: o.erased}, o.fragments)
}

// whole returns a state that has only the version vector and erasure flag that result from joining every fragment whose
// base is available.
func (k knowledge) whole() crdt.State {
	vv, erased := k.vv, k.erased
	for grown := true; grown; {
		grown = false
		for _, d := range k.fragments {
			erased = erased || d.Erased
			if vv.Descends(d.Base) && !vv.Descends(d.VV) {
				vv, grown = vv.Join(d.VV), true
			}
		}
	}
	return crdt.State{VV: vv, Erased: erased}
}

func (d *database) knowledge(id rules.ID) (k knowledge) {
	r := d.last(id)
	k.add(r.state, r.fragments)
	return k
}
