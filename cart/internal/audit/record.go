package audit

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const bookmarkName = "audit"

// Pass is the progress or the result of one walk through all carts. The zero value means that there is none.
type Pass struct {
	Number    int64     `json:"number"` // starts at 1
	Began     time.Time `json:"began"`
	Ended     time.Time `json:"ended,omitzero"`
	Requested bool      `json:"requested,omitempty"` // started on command
	Rate      int       `json:"rate,omitempty"`      // carts a second; in the bookmark only if the command set it
	After     rules.ID  `json:"after"`               // the carts up to this id have been audited

	Carts    int64    `json:"carts"`              // audited so far
	Repaired int64    `json:"repaired,omitempty"` // updated from remote regions
	Queued   int64    `json:"queued,omitempty"`   // found by the review to need a login merge or an erasure finished
	LeftOut  []string `json:"left_out,omitempty"` // the regions with which some ranges were not compared, sorted
	Error    string   `json:"error,omitempty"`    // why the pass currently makes no progress
}

// Progress returns the audited share of the id space, from 0 to 1.
func (p *Pass) Progress() float64 {
	return float64(binary.BigEndian.Uint32(p.After[:])) / (1<<32 - 1)
}

func (p *Pass) is(other *Pass) bool { return p.Number == other.Number && p.Began.Equal(other.Began) }

// record is the value of the bookmark.
type record struct {
	Current Pass `json:"current,omitzero"` // unfinished
	Last    Pass `json:"last,omitzero"`    // the latest finished one
	// Mixed makes a pass due. Releases up to 0.11.0 set it if a node without review queues ran after the newest pass began.
	Mixed bool `json:"mixed,omitempty"`

	// When the wall clock showed Saved, the newest pass had begun Age ago.
	Saved time.Time     `json:"saved"`
	Age   time.Duration `json:"age_ns"`
}

// decodeRecord returns the record in a bookmark. A damaged one counts as none, which only makes a pass due.
func decodeRecord(value []byte) (r record) {
	if json.Unmarshal(value, &r) != nil {
		return record{}
	}
	return r
}

func (r *record) newest() *Pass {
	if r.Current.Number != 0 {
		return &r.Current
	}
	return &r.Last
}

// ageAt returns how long ago the newest pass began, up to passEvery.
func (r *record) ageAt(wall time.Time) time.Duration {
	bounded := func(d time.Duration) time.Duration { return min(max(d, 0), passEvery) }
	return bounded(bounded(r.Age) + bounded(wall.Sub(r.Saved)))
}

// begin replaces any unfinished pass with a new one.
func (r *record) begin(wall time.Time) {
	r.Current = Pass{Number: r.newest().Number + 1, Began: wall}
	r.Saved, r.Age, r.Mixed = wall, 0, false
}

// swap stores r in place of old.
func (r *record) swap(ctx context.Context, bookmarks store.Bookmarker, old store.Bookmark) (next store.Bookmark, swapped bool, err error) {
	value, err := json.Marshal(r)
	if err != nil {
		return old, false, err
	}
	return bookmarks.SwapBookmark(ctx, old, value)
}
