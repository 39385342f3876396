package checker

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// span is a time that something took, or when something was the case.
type span struct{ from, to time.Time }

func (s span) overlaps(t span) bool { return !s.from.After(t.to) && !t.from.After(s.to) }

// outcome of a write, as far as its client knows.
type outcome int

const (
	unknownOutcome outcome = iota // not settled, or given up after it may have happened
	failed                        // given up, and certain not to have happened
	acknowledged                  // answered with 2xx
)

// write is an operation that changes a cart, whatever the number of its attempts.
type write struct {
	id      uint64
	client  int
	kind    string
	changes []change

	took       span // until it was settled or given up
	outcome    outcome
	node       int    // that acknowledged it, and
	durability string // of the acknowledgement
	replayed   bool
}

// byPeers reports whether nothing but peers held the write when it was acknowledged.
func (w *write) byPeers() bool { return strings.HasPrefix(w.durability, "peers=") }

// change is what a write does to one line. A clear is the removal of each line that its author saw.
type change struct {
	Type  string `json:"type"` // add, set, remove
	SKU   string `json:"sku"`
	Units int64  `json:"units,omitempty"`
}

const (
	add    = "add"
	set    = "set"
	remove = "remove"
)

// What an SKU begins with tells what is done to its line.
const (
	sharedPrefix = "SHARED-" // everybody adds, and nobody takes anything off
	oncePrefix   = "ONCE-"   // added once, then perhaps removed by whoever sees it
	ownPrefix    = "OWN-"    // set and removed by one client alone
	markPrefix   = "MARK-"   // added once, and left alone
)

// cart is one cart, and the ledger of what was done to it.
type cart struct {
	number    int // as numbered by Options
	id, token string
	context   string // of its creation
	owner     int    // the client that it is the own of, or -1
	maxWrites int    // writes that it gets
	created   *write

	mu     sync.Mutex
	writes []*write // that were begun
	lines  map[string]line
	full   bool // another one shall take its place
}

func (c *cart) path() string { return "/v1/carts/" + c.id }

// line is the ledger of one line. Its methods are called under the cart's lock.
type line interface {
	// asked is told of a change before its first request is sent.
	asked(w *write, c change)
	// shown compares the units that somebody was shown with the last ones that the same client was shown or made
	// of it, keeps what the answer proves, and returns what the client knows now.
	shown(before observation, units int64, during span) (after observation, err *violation)
	// judge compares the units that are there in the end with the ledger.
	judge(units int64, r risks) judgment
}

// newLine returns the ledger of a line that is changed for the first time.
func newLine(sku string) line {
	switch {
	case strings.HasPrefix(sku, oncePrefix), strings.HasPrefix(sku, markPrefix):
		return new(once)
	case strings.HasPrefix(sku, ownPrefix):
		return new(register)
	}
	return new(counter)
}

// begin enters a write of which nothing was sent yet.
func (c *cart) begin(w *write) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writes = append(c.writes, w)
	if len(c.writes) >= c.maxWrites {
		c.full = true
	}
	for _, ch := range w.changes {
		l := c.lines[ch.SKU]
		if l == nil {
			l = newLine(ch.SKU)
			c.lines[ch.SKU] = l
		}
		l.asked(w, ch)
	}
}

// settle enters what became of a write, and the answer where it was acknowledged.
func (c *cart) settle(w *write, result outcome, a response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w.outcome, w.took.to = result, time.Now()
	if result == acknowledged {
		w.node, w.durability, w.replayed = a.Node, a.Durability, a.replayed
	}
	if result == unknownOutcome && c.owner >= 0 {
		c.full = true // what a later clear has seen would not be certain
	}
}

func (c *cart) retire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.full = true
}

func (c *cart) isFull() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.full
}

// sight is what a client knows of a line, from what it was shown and from its own writes. With the Cart-Context
// no answer may go behind it.
type observation struct {
	units int64 // the most that were shown; 0 is none yet
	gone  bool  // and then the line was not there any more
}

// there reports whether the line was there.
func (s observation) present() bool { return s.units > 0 && !s.gone }

// after returns what the author of a change knows when it is acknowledged.
func (s observation) after(c change) observation {
	switch c.Type {
	case add:
		return observation{units: s.units + c.Units}
	case set:
		return observation{units: c.Units}
	default:
		return observation{units: s.units, gone: s.units > 0}
	}
}

// contradiction is an answer that goes behind what its client knew or, with never, one that may never be.
type violation struct {
	impossible bool
	why        string
}

func regression(format string, args ...any) *violation {
	return &violation{why: fmt.Sprintf(format, args...)}
}

func impossibility(format string, args ...any) *violation {
	return &violation{impossible: true, why: fmt.Sprintf(format, args...)}
}

// fate of a write, from what the ledger knows of it. The greater ones tell more.
type fate int

const (
	notApplied    fate = iota // it did not happen
	maybeApplied              // its outcome is unknown
	appliedAtRisk             // it was acknowledged, and may be lost all the same
	applied                   // it was acknowledged
)

func (k Risk) during() span { return span{k.From, k.To} }

// covers reports whether a write that was acknowledged may be lost.
func (k Risk) covers(w *write) bool {
	exposed := regionsOf(w.durability) == 1 && (k.Database || w.byPeers())
	return exposed && w.took.overlaps(k.during()) && (k.Nodes == nil || slices.Contains(k.Nodes, w.node))
}

// risks are which writes may be lost.
type risks []Risk

func (r risks) at(s span) bool {
	return slices.ContainsFunc(r, func(k Risk) bool { return s.overlaps(k.during()) })
}

func (r risks) fate(w *write) fate {
	switch {
	case w.outcome == failed:
		return notApplied
	case w.outcome == unknownOutcome:
		return maybeApplied
	case slices.ContainsFunc(r, func(k Risk) bool { return k.covers(w) }):
		return appliedAtRisk
	default:
		return applied
	}
}

// proven returns sure for what somebody was shown, as only what is durable is shown, and else the fate.
func (r risks) proven(f fate, shown span) fate {
	if f != notApplied && !shown.to.IsZero() && !r.at(shown) {
		return applied
	}
	return f
}

func (s observation) String() string {
	if s.gone {
		return fmt.Sprintf("%d and then a removal", s.units)
	}
	return fmt.Sprint(s.units)
}
