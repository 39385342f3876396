package logpos

import (
	"slices"
	"time"
)

const (
	maxSpared   = 64  // ended txids are dropped from a floor's pending ones beyond this number
	maxRecent   = 16  // length of [Floor.Recent]
	retireAfter = 4   // this many expired epochs are retired together
	maxEpochs   = 128 // beyond this number, epochs expire whatever their age, so that positions stay small
)

// Header is the log's identity and the record of its trims. It must be stored atomically with the deletion of rows.
type Header struct {
	ID         int64 // random and not zero
	PreviousID int64 // the ID before the last call of [View.Retire], or zero
	Retired    int64 // the time of that call, in Unix microseconds
	Floors     []Floor
}

// Floor holds the txids of an epoch whose rows were trimmed. It is closed if the epoch is retired.
//
// Most of a reader's pending txids belong to other applications and never get a row. The floor's own pending txids and
// Recent show that for nearly all of them, so that they cause no gap.
type Floor struct {
	Mark
	Recent []int64 // the highest txids that had a row, ascending; all of them if there are fewer than maxRecent
}

// Floor returns the floor of an epoch.
func (h Header) Floor(epoch int64) Floor {
	if i := slices.IndexFunc(h.Floors, func(f Floor) bool { return f.Epoch == epoch }); i >= 0 {
		return h.Floors[i]
	}
	return Floor{Mark: Mark{Epoch: epoch}}
}

func (h Header) with(f Floor) Header {
	h.Floors = append(slices.DeleteFunc(slices.Clone(h.Floors), func(o Floor) bool { return o.Epoch == f.Epoch }), f)
	return h
}

// coveredBy reports whether m is certain to have every trimmed row.
func (f Floor) coveredBy(m Mark) bool {
	return m.Next >= f.Next && !slices.ContainsFunc(m.Pending, f.mayHaveTrimmed)
}

// mayHaveTrimmed reports whether txid is below the floor, and may have had a row.
func (f Floor) mayHaveTrimmed(txid int64) bool {
	forgotten := len(f.Recent) >= maxRecent && txid < f.Recent[0]
	return f.has(txid) && (forgotten || contains(f.Recent, txid))
}

// raise replaces f's mark with m. It returns the txids that this adds, among the pending ones and the given rows.
func (f Floor) raise(m Mark, rows []int64) (_ Floor, added []int64) {
	added = slices.DeleteFunc(slices.Concat(f.Pending, rows), func(txid int64) bool { return !m.has(txid) })
	recent := slices.Concat(f.Recent, added)
	slices.Sort(recent)
	return Floor{m, recent[max(0, len(recent)-maxRecent):]}, added
}

// Expired reports whether c may be trimmed at the given time. A row from the far future is expired too, because it would
// otherwise block trimming after the clock is corrected.
func (v View) Expired(c Commit, now time.Time, age time.Duration) bool {
	return now.Sub(time.UnixMicro(c.Time)).Abs() >= age || c.Epoch != v.Epoch && len(v.epochs()) > maxEpochs
}

// Trim raises the floor of an epoch over its expired rows, and returns the new header and the rows to delete, without
// their times. rows are the first ones from the floor's Next on, ascending. They may be from a later snapshot than v.
//
// The newest row of each epoch stays, so that a search for it does not have to pass over deleted ones.
func (v View) Trim(epoch int64, rows []Commit, now time.Time, age time.Duration) (h Header, deleted []Commit) {
	var txids, running []int64
	for _, c := range rows {
		if c.Txid+1 >= v.endOf(epoch) || !v.Expired(c, now, age) {
			break
		}
		txids = append(txids, c.Txid)
	}
	if len(txids) == 0 {
		return v.Header, nil
	}
	if epoch == v.Epoch {
		running = v.Running
	}
	f := v.Header.Floor(epoch)
	m, excess := f.Mark, len(f.Pending)-maxSpared
	m.Pending = slices.DeleteFunc(slices.Clone(m.Pending), func(txid int64) bool {
		if contains(running, txid) {
			return false
		}
		excess--
		return excess >= 0
	})
	f, txids = f.raise(m.extend(txids[len(txids)-1]+1, running), txids)
	return v.Header.with(f), commits(epoch, txids)
}

// Retire keeps ended epochs from accumulating. If it is due, it returns a header with the given new id, and the last rows
// of the expired epochs, which must be deleted. isLast reports whether a row is the only one from its floor's Next on.
//
// The floors that the previous call closed are dropped. That is safe because only positions with the previous or the
// new id remain valid, and these were checked against those floors.
func (v View) Retire(id int64, isLast func(Commit) bool, now time.Time, age time.Duration) (h Header, deleted []Commit, due bool) {
	expired := slices.DeleteFunc(slices.Clone(v.Newest), func(c Commit) bool {
		return c.Epoch == v.Epoch || !v.Expired(c, now, age) || !isLast(c)
	})
	written := v.endOf(v.Epoch) > 0 // otherwise the newest commit is in an ended epoch
	rested := now.Sub(time.UnixMicro(v.Header.Retired)).Abs() >= age
	worthwhile := written && rested && len(expired) >= retireAfter
	due = worthwhile || len(v.epochs()) > maxEpochs
	if !due {
		return v.Header, nil, false
	}
	h = Header{ID: id, PreviousID: v.Header.ID, Retired: now.UnixMicro()}
	h.Floors = slices.DeleteFunc(slices.Clone(v.Header.Floors), func(f Floor) bool { return f.Closed })
	for _, c := range expired {
		f, txids := h.Floor(c.Epoch).raise(Mark{Epoch: c.Epoch, Next: c.Txid + 1, Closed: true}, []int64{c.Txid})
		h, deleted = h.with(f), append(deleted, commits(c.Epoch, txids)...)
	}
	return h, deleted, true
}

func commits(epoch int64, txids []int64) []Commit {
	all := make([]Commit, len(txids))
	for i, txid := range txids {
		all[i] = Commit{Epoch: epoch, Txid: txid}
	}
	return all
}
