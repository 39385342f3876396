package checker

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// span is a time interval.
type span struct{ from, to time.Time }

func (s span) overlaps(t span) bool { return !s.from.After(t.to) && !t.from.After(s.to) }

// outcome is the result of a write, as far as its client knows.
type outcome int

const (
	unknownOutcome outcome = iota // still in flight, or given up when it may have been applied
	failed                        // given up, and certainly not applied
	acknowledged                  // got a 2xx response
)

// write is one operation that changes a cart. It may take several attempts.
type write struct {
	id      uint64
	client  int
	kind    string
	changes []change

	took       span // from the start until it was acknowledged or given up
	outcome    outcome
	node       int    // node that acknowledged it
	durability string // Cart-Durability of the acknowledgement
	replayed   bool
}

// byPeers reports whether the write was only in nodes' memory when it was acknowledged.
func (w *write) byPeers() bool { return strings.HasPrefix(w.durability, "peers=") }

// change is the effect of a write on one line. A clear is recorded as a removal of each line that its client had seen.
type change struct {
	Type  string `json:"type"` // add, set or remove
	SKU   string `json:"sku"`
	Units int64  `json:"units,omitempty"`
}

const (
	add    = "add"
	set    = "set"
	remove = "remove"
)

// A SKU's prefix determines how clients use the line.
const (
	sharedPrefix = "SHARED-" // all clients add; none removes
	oncePrefix   = "ONCE-"   // added once; any client that sees it may remove it
	ownPrefix    = "OWN-"    // set and removed by a single client
	markPrefix   = "MARK-"   // added once and never touched again
)

// cart is a cart under test, with the history of its writes.
type cart struct {
	number    int // from 0 to Options.Carts-1; a replacement cart inherits it
	id, token string
	context   string // Cart-Context of the creation response
	owner     int    // the only client that uses the cart, or -1 if it is shared
	maxWrites int    // number of writes after which the cart is full
	created   *write

	mu     sync.Mutex
	writes []*write // all writes started so far
	lines  map[string]line
	full   bool // the cart is due to be replaced
}

func (c *cart) path() string { return "/v1/carts/" + c.id }

// line is the history of one line. Its methods must be called with the cart's mutex held.
type line interface {
	// asked records a change before its first attempt is sent.
	asked(w *write, c change)
	// shown checks a quantity in a response against the same client's previous observation of the line. It records
	// which writes the response proves to be applied, and returns the client's new observation.
	shown(before observation, units int64, during span) (after observation, err *violation)
	// judge compares the final quantity with the history.
	judge(units int64, r risks) judgment
}

// newLine returns an empty history of the kind that the SKU's prefix selects.
func newLine(sku string) line {
	switch {
	case strings.HasPrefix(sku, oncePrefix), strings.HasPrefix(sku, markPrefix):
		return new(once)
	case strings.HasPrefix(sku, ownPrefix):
		return new(register)
	}
	return new(counter)
}

// begin records a write before its first attempt is sent.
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

// settle records the outcome of a write and, if it was acknowledged, the details of the response.
func (c *cart) settle(w *write, result outcome, a response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w.outcome, w.took.to = result, time.Now()
	if result == acknowledged {
		w.node = a.Node
		w.durability = a.Durability
		w.replayed = a.replayed
	}
	if result == unknownOutcome && c.owner >= 0 {
		c.full = true // retire the cart: it would be unclear which lines a later clear observed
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

// observation is one client's knowledge of a line, from responses and from its own writes. A response to a request with
// a Cart-Context must not be older than this.
type observation struct {
	units int64 // largest quantity seen; 0 if the line has not been seen
	gone  bool  // the line was later seen to be removed
}

// present reports whether the client last saw the line in the cart.
func (s observation) present() bool { return s.units > 0 && !s.gone }

// after returns the client's observation once its own change c has been acknowledged.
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

// violation describes an invalid response. If impossible is false, the response was merely older than the client's
// earlier observations. If it is true, no version of the cart can have looked like that.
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

// fate says how certain the history is that a write was applied. Larger values are more certain.
type fate int

const (
	notApplied    fate = iota // certainly not applied
	maybeApplied              // the outcome is unknown
	appliedAtRisk             // acknowledged, but covered by a Risk
	applied                   // acknowledged
)

func (k Risk) during() span { return span{k.From, k.To} }

// covers reports whether the acknowledged write w may be lost under k.
func (k Risk) covers(w *write) bool {
	exposed := regionsOf(w.durability) == 1 && (k.Database || w.byPeers())
	onAffectedNode := k.Nodes == nil || slices.Contains(k.Nodes, w.node)
	return exposed && onAffectedNode && w.took.overlaps(k.during())
}

// risks holds every Risk declared for a run.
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

// proven upgrades f to applied if a client saw the write outside every risk window, because readers see only durable
// states.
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
