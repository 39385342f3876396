package crdt

import (
	"bytes"
	"slices"
)

// OperationID identifies a command across its retries. The zero value means that the command has no id.
type OperationID [16]byte

// Operation records that the event Dot executed the command ID at time At. The record is live while the event's entry
// is live. It is spent if the entry was canceled or the event created none. An event in the version vector that has no
// record either had no id or has been forgotten. A join keeps the greatest status in the order unseen < live < spent <
// forgotten.
//
// Events with the same ID are aliases, which arise when a retry reaches another replica. If any alias is spent, none
// counts. Otherwise only the alias with the smallest dot counts.
type Operation struct {
	ID    OperationID
	Dot   Dot
	At    Timestamp
	Spent bool
}

func (o Operation) dot() Dot { return o.Dot }

func (o Operation) compare(p Operation) int {
	if c := bytes.Compare(o.ID[:], p.ID[:]); c != 0 {
		return c
	}
	return o.Dot.Compare(p.Dot)
}

// Operations is a list of records sorted by id, then by dot.
type Operations []Operation

// Of returns the records with the given id, which are the aliases of one operation.
func (o Operations) Of(id OperationID) Operations { return o.WithPrefix(id[:]) }

// WithPrefix returns the records whose id starts with prefix.
func (o Operations) WithPrefix(prefix []byte) Operations {
	i, _ := slices.BinarySearchFunc(o, prefix, func(o Operation, prefix []byte) int {
		return bytes.Compare(o.ID[:len(prefix)], prefix)
	})
	n := 0
	for i+n < len(o) && bytes.HasPrefix(o[i+n].ID[:], prefix) {
		n++
	}
	return o[i : i+n]
}

// Aliased returns the records that share their id with another record.
func (o Operations) Aliased() (aliased Operations) {
	for n := 0; len(o) > 0; o = o[n:] {
		n = o.aliases()
		if n > 1 {
			aliased = append(aliased, o[:n]...)
		}
	}
	return aliased
}

// aliases returns the number of records at the start of o that have the same id.
func (o Operations) aliases() int {
	n := 0
	for n < len(o) && o[n].ID == o[0].ID {
		n++
	}
	return n
}

// muted returns the sorted dots of the observed live records that do not count because of an alias. A spent alias mutes
// the others even if it is not observed. Otherwise the observed alias with the smallest dot counts.
func (o Operations) muted(observed func(Dot) bool) Dots {
	var muted Dots
	for len(o) > 1 {
		if o[0].ID != o[1].ID {
			o = o[1:]
			continue
		}
		group := o[:o.aliases()]
		o = o[len(group):]
		counted := slices.ContainsFunc(group, func(a Operation) bool { return a.Spent })
		for _, a := range group {
			if a.Spent || !observed(a.Dot) {
				continue
			}
			if counted {
				muted = append(muted, a.Dot)
			}
			counted = true
		}
	}
	slices.SortFunc(muted, Dot.Compare)
	return muted
}
