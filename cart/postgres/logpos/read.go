package logpos

import (
	"cmp"
	"slices"

	"cartd/cart/store"
)

// View describes the log and its server in one snapshot.
type View struct {
	Header  Header
	Epoch   int64    // the current epoch
	Xmax    int64    // no txid from here on has ended
	Running []int64  // the txids below Xmax that have not ended, ascending
	Newest  []Commit // the row with the highest txid of each epoch
}

// Row is a row of the log.
type Row struct {
	Commit
	Changes []store.StoredVersion
}

// Read returns the page that follows p, with the next position beside it instead of in it.
//
// rows and exists must reflect v's snapshot. rows must include those of p's pending txids and, for each epoch, the first
// rows from its mark's Next on, until they have limit entries. Rows that p covers are ignored. exists is called for p's
// witnesses.
func (v View) Read(p Position, rows []Row, exists func(Commit) bool, limit int) (page store.LogPage, next Position) {
	if !v.continues(p) {
		return store.LogPage{Server: v.Epoch, Gap: true}, v.end()
	}
	page.Server, next.Log = v.Epoch, v.Header.ID
	for _, w := range p.Witnesses {
		switch {
		case v.Header.Floor(w.Epoch).mayHaveTrimmed(w.Txid):
		case exists(w):
			next.Witnesses = append(next.Witnesses, w)
		case w.Epoch == v.Epoch: // the server crashed without having flushed w, and may have reused txids
			return store.LogPage{Server: v.Epoch, Gap: true, Rewound: true}, v.end()
		default:
			page.Rewound = true
		}
	}

	rows = slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return p.Covers(r.Commit) })
	slices.SortFunc(rows, func(a, b Row) int { return v.compare(a.Commit, b.Commit) })
	n := 0
	for entries := 0; n < len(rows) && entries < limit; n++ {
		entries += len(rows[n].Changes)
	}
	read, unread := rows[:n], rows[n:]
	for _, epoch := range v.epochs() {
		m, more := v.advance(p.Mark(epoch), read, unread)
		next.Marks, page.More = append(next.Marks, m), page.More || more
	}

	// Times are closer to the order of commits than txids, which are assigned before a transaction waits for locks.
	slices.SortStableFunc(read, func(a, b Row) int { return cmp.Or(v.compareEpochs(a.Epoch, b.Epoch), cmp.Compare(a.Time, b.Time)) })
	for _, r := range read {
		page.Changes, next.Witnesses = append(page.Changes, r.Changes...), append(next.Witnesses, r.Commit)
	}
	return page, v.limitWitnesses(next)
}

// continues reports whether the log still has every row that p does not cover, and p covers no row that it has not seen.
func (v View) continues(p Position) bool {
	sameLog := p.Log == v.Header.ID || p.Log == v.Header.PreviousID
	if p.Log == 0 || !sameLog {
		return false
	}
	for _, m := range p.Marks {
		beyondView := m.Closed || m.Next > v.Xmax
		if m.Epoch == v.Epoch && beyondView {
			return false
		}
		if m.Closed && v.endOf(m.Epoch) > m.Next { // a later copy of the database has replaced an earlier one
			return false
		}
	}
	return !slices.ContainsFunc(v.Header.Floors, func(f Floor) bool { return !f.coveredBy(p.Mark(f.Epoch)) })
}

// advance adds the rows that were read to m, and reports whether reading again would get further.
func (v View) advance(m Mark, read, unread []Row) (_ Mark, more bool) {
	var running, waiting []int64
	if m.Epoch == v.Epoch {
		running = v.Running
	}
	next, end := m.Next, v.endOf(m.Epoch)
	for _, r := range read {
		if r.Epoch == m.Epoch {
			next = max(next, r.Txid+1)
		}
	}
	for _, r := range unread {
		if r.Epoch == m.Epoch {
			waiting = append(waiting, r.Txid)
		}
	}
	more = len(waiting) > 0 || next < end
	if m.Epoch != v.Epoch && !more {
		return Mark{Epoch: m.Epoch, Next: end, Closed: true}, false
	}
	m.Pending = slices.DeleteFunc(slices.Clone(m.Pending), func(txid int64) bool {
		return !contains(running, txid) && !contains(waiting, txid)
	})
	m = m.extend(next, running)
	return m, more && m.Next == next
}

// end returns the position that covers all rows.
func (v View) end() Position {
	p := Position{Log: v.Header.ID}
	for _, epoch := range v.epochs() {
		m := Mark{Epoch: epoch, Next: v.endOf(epoch), Closed: true}
		if epoch == v.Epoch {
			m = Mark{Epoch: epoch}.extend(m.Next, v.Running)
		}
		p.Marks = append(p.Marks, m)
	}
	return v.limitWitnesses(p)
}

// limitWitnesses keeps the last of p's witnesses. If p has none, it takes the newest rows that p covers.
func (v View) limitWitnesses(p Position) Position {
	if len(p.Witnesses) == 0 {
		p.Witnesses = slices.SortedFunc(slices.Values(v.Newest), v.compare)
	}
	p.Witnesses = slices.DeleteFunc(p.Witnesses, func(c Commit) bool { return !p.Covers(c) })
	p.Witnesses = p.Witnesses[max(0, len(p.Witnesses)-maxWitnesses):]
	return p
}

// compare orders rows by epoch, and then by txid.
func (v View) compare(a, b Commit) int {
	return cmp.Or(v.compareEpochs(a.Epoch, b.Epoch), cmp.Compare(a.Txid, b.Txid))
}

// compareEpochs puts the current epoch last. The order of the others has no meaning.
func (v View) compareEpochs(a, b int64) int {
	switch {
	case a == b:
		return 0
	case a == v.Epoch:
		return 1
	case b == v.Epoch:
		return -1
	}
	return cmp.Compare(a, b)
}

// epochs returns the epochs that have rows or a floor, ascending.
func (v View) epochs() (all []int64) {
	for _, c := range v.Newest {
		all = append(all, c.Epoch)
	}
	for _, f := range v.Header.Floors {
		all = append(all, f.Epoch)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// endOf returns the txid after an epoch's last row, even if that was trimmed.
func (v View) endOf(epoch int64) int64 {
	end := v.Header.Floor(epoch).Next
	if i := slices.IndexFunc(v.Newest, func(c Commit) bool { return c.Epoch == epoch }); i >= 0 {
		end = max(end, v.Newest[i].Txid+1)
	}
	return end
}
