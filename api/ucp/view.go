package ucp

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
	"cartd/crdt"
)

// These limits make a view fit into a register.
const (
	// MaxLines is the most lines that a request may have, and that a response shows.
	MaxLines = 200
	// maxReplicas bounds a view's vector. An update leaves the units of further replicas alone, as if they were unseen.
	maxReplicas = 160
)

// viewFormat is the first byte of the view's register. It is followed by the number of lines, each line's id and quantity, and
// the dots of the vector. Numbers are unsigned varints, except for the 8 bytes of a replica.
const viewFormat = 1

// view is the cart as the agent last saw it.
type view struct {
	lines []seenLine
	// vector covers only the entries of lines and the latest sale, so that other writes, including that of the view, do not change it.
	vector crdt.VV
}

type seenLine struct {
	id       rules.LineID
	quantity int64
}

// viewOf returns the view of an agent that is shown the given lines of s.
func viewOf(s *rules.State, shown []rules.LineView) view {
	var v view
	for _, l := range shown {
		v.lines = append(v.lines, seenLine{l.ID, l.Quantity})
	}
	latest := make(map[crdt.ReplicaID]uint64)
	for _, l := range s.Lines {
		for _, e := range l.Counter {
			latest[e.Dot.Replica] = max(latest[e.Dot.Replica], e.Dot.Seq)
		}
	}
	if sale := s.Registers.Find(handoff.SaleRegister); sale != nil {
		dot := sale.Stamp.Dot
		latest[dot.Replica] = max(latest[dot.Replica], dot.Seq)
	}
	replicas := slices.Sorted(maps.Keys(latest))
	for _, r := range replicas[:min(len(replicas), maxReplicas)] {
		v.vector = append(v.vector, crdt.Dot{Replica: r, Seq: latest[r]})
	}
	return v
}

// soldLines returns the quantities of the view's lines that have left s, if there has been a sale that the agent has not seen.
func (v view) soldLines(s *rules.State) map[rules.LineID]int64 {
	sale := s.Registers.Find(handoff.SaleRegister)
	if sale == nil || v.vector.Has(sale.Stamp.Dot) {
		return nil
	}
	sold := make(map[rules.LineID]int64, len(v.lines))
	for _, l := range v.lines {
		sold[l.id] = l.quantity
	}
	isSeen := func(e crdt.Entry) bool { return v.vector.Has(e.Dot) }
	for _, l := range s.Lines {
		if slices.ContainsFunc(l.Counter, isSeen) {
			id, _ := rules.LineOf(l.Key)
			delete(sold, id)
		}
	}
	return sold
}

func (v view) encode() string {
	b := append(make([]byte, 0, 256), viewFormat)
	b = binary.AppendUvarint(b, uint64(len(v.lines)))
	for _, l := range v.lines {
		b = binary.AppendUvarint(append(b, l.id[:]...), uint64(l.quantity))
	}
	for _, d := range v.vector {
		b = binary.LittleEndian.AppendUint64(b, uint64(d.Replica))
		b = binary.AppendUvarint(b, d.Seq)
	}
	return string(b)
}

var errUnreadableView = &rules.Error{
	Reason: rules.Unavailable,
	Detail: "this node cannot decode the agent's last view of the cart; get the cart, and then retry",
}

// storedView returns the view in s. It is empty if there is none.
func storedView(s *rules.State) (v view, err error) {
	text, ok := s.Registers.Get(handoff.ViewRegister)
	if !ok {
		return view{}, nil
	}
	b := []byte(text)
	take := func(n int) []byte {
		if len(b) < n {
			err = errUnreadableView
			return make([]byte, n)
		}
		taken := b[:n]
		b = b[n:]
		return taken
	}
	number := func() uint64 {
		n, size := binary.Uvarint(b)
		if size <= 0 {
			err = errUnreadableView
			return 0
		}
		b = b[size:]
		return n
	}
	if take(1)[0] != viewFormat {
		return view{}, errUnreadableView
	}
	for n := number(); n > 0 && err == nil; n-- {
		id := rules.LineID(take(len(rules.LineID{})))
		v.lines = append(v.lines, seenLine{id, int64(number())})
	}
	for len(b) > 0 && err == nil {
		replica := crdt.ReplicaID(binary.LittleEndian.Uint64(take(8)))
		v.vector = append(v.vector, crdt.Dot{Replica: replica, Seq: number()})
	}
	return v, err
}

func (v view) isStoredIn(s *rules.State) bool {
	stored, _ := s.Registers.Get(handoff.ViewRegister)
	return stored == v.encode()
}

// saveView adds the write of v to c, unless c's state has that view already.
func (c *change) saveView(v view) {
	if !v.isStoredIn(c.State) {
		c.write(handoff.ViewRegister, v.encode())
	}
}

// shownLines returns the lines that an agent is shown, and those that are left out because they have no price. It applies the
// prices in repriced.
func shownLines(v *rules.View, repriced []rules.LineView) (shown, unpriced []rules.LineView) {
	quoted := make(map[rules.LineID]rules.LineView, len(repriced))
	for _, l := range repriced {
		quoted[l.ID] = l
	}
	for _, l := range v.Lines[:min(len(v.Lines), MaxLines)] {
		if q, ok := quoted[l.ID]; ok {
			l = q
		}
		if l.HasSubtotal {
			shown = append(shown, l)
		} else {
			unpriced = append(unpriced, l)
		}
	}
	return shown, unpriced
}

// publicID returns the id under which an agent knows a line of s. A line's own id is a hash of its SKU and options, with which
// the agent could verify a guess, such as of an engraved name. So for a line with options it is mixed with the hash of the
// cart's first token, which nobody knows.
func publicID(s *rules.State, id rules.LineID, sku string) string {
	if id == plainLineID(sku) {
		return id.String()
	}
	secret, _ := rules.TokenHash(s)
	sum := sha256.Sum256(append([]byte(secret), id[:]...))
	return rules.LineID(sum[:len(id)]).String()
}

// plainLineID returns the id of a SKU's line without options.
func plainLineID(sku string) rules.LineID {
	id, _ := rules.LineOf(sku)
	return id
}
