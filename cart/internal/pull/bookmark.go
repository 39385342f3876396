package pull

import (
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/pack"
	"cartd/internal/base/slots"
)

const bookmarkVersion = 1

func bookmarkName(region string) string { return "pull/" + region }

// progress is the value of a region's bookmark. The zero value means that nothing has been pulled.
type progress struct {
	position store.LogPosition // the remote log's entries up to here have been checked
	passing  bool              // a full pass is open
	after    rules.ID          // the open pass has compared the carts up to this one
	compared int               // the first slots that this pass or an earlier one has compared in full
	rejected slotSet           // the slots in which the local store has rejected a cart
}

// passed returns p after the full pass has compared the carts up to last.
func (p progress) passed(last rules.ID) progress {
	if last == rules.LastID {
		return progress{position: p.position, compared: slots.Count, rejected: p.rejected}
	}
	p.after, p.compared = last, max(p.compared, slots.Of(last))
	return p
}

// encode omits the rejected slots if there are none. Otherwise earlier releases cannot decode the value, and their full
// pass finds the rejected carts.
func (p progress) encode() []byte {
	b := pack.AppendBytes([]byte{bookmarkVersion}, p.position)
	b = pack.AppendBytes(pack.AppendBool(b, p.passing), p.after[:])
	b = pack.AppendUint(b, uint64(p.compared))
	if p.rejected != (slotSet{}) {
		b = append(b, p.rejected[:]...)
	}
	return b
}

// decodeProgress returns the zero value for a bookmark that is missing, damaged or from a later release. That is safe,
// because it leads to a full pass.
func decodeProgress(b []byte) (p progress) {
	r := pack.NewReader(b, ErrMalformed)
	version := r.BigEndian(1)
	p.position, p.passing = r.Bytes(store.MaxLogPosition), r.Bool()
	r.ID(p.after[:])
	compared := r.Uint()
	if len(r.Rest()) > 0 {
		copy(p.rejected[:], r.Take(len(p.rejected)))
	}
	r.End()
	valid := r.Err() == nil && version == bookmarkVersion && compared <= slots.Count
	if !valid {
		return progress{}
	}
	p.compared = int(compared)
	return p
}
