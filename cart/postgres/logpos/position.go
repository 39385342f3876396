package logpos

import "slices"

const (
	maxPending   = 1024 // per mark
	maxWitnesses = 8
)

// Commit identifies a row of the log.
type Commit struct {
	Epoch, Txid int64
	Time        int64 // in Unix microseconds; also distinguishes commits that reuse a txid
}

// Mark is a set of one epoch's txids: those below Next, except for Pending.
type Mark struct {
	Epoch   int64
	Next    int64
	Pending []int64 // ascending, and below Next
	Closed  bool    // the epoch had ended, and had no rows outside the set
}

func (m Mark) has(txid int64) bool { return txid < m.Next && !contains(m.Pending, txid) }

// extend adds the txids up to next, except for the running ones. If too many are running, it stops short of next.
func (m Mark) extend(next int64, running []int64) Mark {
	m.Pending = slices.Clip(m.Pending)
	for _, txid := range running {
		if txid < m.Next || txid >= next {
			continue
		}
		if len(m.Pending) >= maxPending {
			next = txid
			break
		}
		m.Pending = append(m.Pending, txid)
	}
	m.Next = max(m.Next, next)
	return m
}

func contains(sorted []int64, txid int64) bool {
	_, found := slices.BinarySearch(sorted, txid)
	return found
}

// Position says which rows a reader has seen. The zero value belongs to no log.
type Position struct {
	Log       int64 // the [Header.ID]
	Marks     []Mark
	Witnesses []Commit // the rows that were seen last
}

// Mark returns the txids of an epoch that p has seen.
func (p Position) Mark(epoch int64) Mark {
	if i := slices.IndexFunc(p.Marks, func(m Mark) bool { return m.Epoch == epoch }); i >= 0 {
		return p.Marks[i]
	}
	return Mark{Epoch: epoch}
}

// Covers reports whether p has seen c.
func (p Position) Covers(c Commit) bool { return p.Mark(c.Epoch).has(c.Txid) }
