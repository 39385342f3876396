package repair

import (
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	// RecheckPage is the largest number of carts that one query compares.
	RecheckPage = 1000
	// RecheckRate bounds a routine pass, in carts per second. It costs the database about 0.2% of a core.
	RecheckRate = 250
)

// recheck compares the carts in memory and the remembered erasures with the store, one page at a time. The change log
// shows what a store has gained, but not what it has lost. So a pass runs at full speed whenever the store may have been
// rolled back, and slowly all the time, for rows that vanish or change without a trace.
type recheck struct {
	*Job
	pager source.Pager

	pace        pace
	incarnation int64 // of the store when the pass began
	beganAt     int64 // in elapsed nanoseconds
	due         int64 // when to check the next page, in elapsed nanoseconds
	nextShard   int
	ids         []rules.ID // the unchecked carts of the shards before nextShard
	comparison  comparison
}

// pace is the speed of a pass.
type pace uint8

const (
	routine pace = iota // at RecheckRate
	urgent              // at full speed, because the store may have been rolled back
)

// restart begins a new pass at once.
func (c *recheck) restart(p pace) {
	c.pace = p
	c.incarnation = c.Store.Incarnation()
	c.beganAt = c.Clock.Elapsed()
	c.due = 0
	c.nextShard, c.ids = 0, nil
	c.comparison = comparison{}
}

// step checks one page if that is due, and reports whether the next one is due at once.
func (c *recheck) step() (hurry bool) {
	began := c.Clock.Elapsed()
	if began < c.due {
		return false
	}
	if c.finished() {
		c.restart(routine)
	}
	limit := c.pager.Limit(RecheckPage)
	for ; len(c.ids) < limit && c.nextShard < source.Shards; c.nextShard++ {
		c.ids = c.carts.AppendCheckable(c.ids, c.nextShard)
	}
	page := c.ids[:min(limit, len(c.ids))]
	if len(page) > 0 {
		stored, err := c.Store.Log.VersionsOf(c.Tasks.Context(), page)
		c.pager.Adapt(err, len(page) == limit, time.Duration(c.Clock.Elapsed()-began))
		if err != nil || !c.check(page, stored) {
			return false
		}
		c.ids = c.ids[len(page):]
	}
	if c.pace == routine {
		c.due = began + int64(len(page))*int64(time.Second/RecheckRate)
	}
	if !c.finished() {
		return c.pace == urgent
	}
	c.noteComparison(c.incarnation, c.comparison.differed)
	c.due = max(c.due, c.beganAt+int64(ScanEvery))
	c.ids, c.comparison.differed = nil, nil
	return false
}

func (c *recheck) finished() bool { return c.nextShard == source.Shards && len(c.ids) == 0 }

// check reconciles the carts that differ from their stored versions. It returns false if the tasks stop meanwhile.
func (c *recheck) check(ids []rules.ID, stored []store.StoredVersion) bool {
	versions := make(map[rules.ID]uint64, len(stored))
	for _, v := range stored {
		versions[v.ID] = v.Version
	}
	var differ []source.Difference
	for _, id := range ids {
		if c.carts.PinIfDifferent(id, versions[id]) {
			differ = append(differ, source.Difference{ID: id, Missed: c.pace == urgent})
		}
	}
	before := len(c.ids)
	for _, d := range differ {
		if c.pace == urgent && c.carts.IsRefreshing(d.ID) { // that refresh may have read the store before it went back
			c.ids = append(c.ids, d.ID)
		}
		if !c.reconcile(&c.comparison, d) {
			return false
		}
	}
	return len(c.ids) == before || c.Tasks.Sleep(source.RefreshPause)
}
