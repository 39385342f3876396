package checker

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	api "cartd/api/client"
)

// Verdict counts the violations that an audit found. A write that changed several lines counts once per line.
type Verdict struct {
	Lost       int           // writes that were acknowledged or seen by a client, but are missing or undone
	Resurfaced int           // lines that reappeared after an acknowledged removal
	Doubled    int           // writes applied more often than the history allows
	AtRiskLost int           // missing writes that [Run.AtRisk] had declared at risk; not a violation
	Sessions   int           // responses older than their client's earlier reads or writes
	Wrong      int           // impossible responses, and operations that no node accepted in time
	Unequal    int           // carts not known to be equal on all nodes: they diverged, or a node did not respond
	Converged  time.Duration // time from the start of the audit until all nodes agreed or the context ended
	Last       string        // the nodes' responses for the last cart that still differed
	Findings   []string      // one sentence per violation, at most 50

	MissingUnits, ExtraUnits int64 // lower bounds on the units of the lost and the doubled writes

	Diverged    int           // the Unequal carts that differed between the nodes that responded
	Unchecked   int           // carts not compared with the history, because they diverged or no node responded
	Uncompared  int           // carts for which fewer than two nodes responded
	Unreachable []Unreachable // nodes that did not respond; the affected carts count as Unequal
}

// Unreachable describes a node from which an audit could not read all carts.
type Unreachable struct {
	Node   string // the node's name
	Reason string // such as "connection refused", "timeout" or the problem type of a 503
	Carts  int    // number of carts that the node did not return
}

// OK reports whether the audit found no violation.
func (v Verdict) OK() bool {
	return v.Lost+v.Resurfaced+v.Doubled+v.Sessions+v.Wrong+v.Unequal == 0
}

// String summarizes the verdict in one line.
func (v Verdict) String() string {
	text := fmt.Sprintf("%d lost, %d resurfaced, %d doubled, %d lost at risk", v.Lost, v.Resurfaced, v.Doubled, v.AtRiskLost)
	if v.Unchecked > 0 {
		text += fmt.Sprintf(" (%d carts were not checked)", v.Unchecked)
	}
	text += fmt.Sprintf(", %d session violations, %d wrong, %d carts differ", v.Sessions, v.Wrong, v.Diverged)
	for _, u := range v.Unreachable {
		text += fmt.Sprintf(", %s is unreachable", u.Node)
	}
	return fmt.Sprintf("%s; the audit took %v", text, v.Converged.Round(time.Millisecond))
}

func (v *Verdict) addFinding(format string, args ...any) {
	if len(v.Findings) < maxFindings {
		v.Findings = append(v.Findings, fmt.Sprintf(format, args...))
	}
}

// Audit reads every cart from every node until all nodes return the same ETag and body, or until ctx ends. It then
// compares each cart with the history, if the nodes that responded agree on it. A node that did not respond fails the
// audit. Audit first waits for the clients to finish, and stops the run before it returns.
func (r *Run) Audit(ctx context.Context) Verdict {
	r.Finish()
	defer r.Stop()

	r.mu.Lock()
	v := Verdict{Sessions: int(r.totals.Sessions), Wrong: int(r.totals.Wrong)}
	risks := slices.Clone(r.risks)
	carts := slices.Clone(r.all)
	r.mu.Unlock()

	back := r.readBack(ctx, carts)
	v.Converged = back.took
	v.Last = back.lastDifference
	v.Unreachable = back.unreachable()
	for _, u := range v.Unreachable {
		v.addFinding("%s is unreachable (%s): %d of %d carts were not checked there", u.Node, u.Reason, u.Carts, len(carts))
	}

	for _, i := range back.inspections {
		r.judgeCart(i, risks, &v)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.violations {
		v.addFinding("%s", c)
	}
	return v
}

// judgeCart compares the nodes' responses for one cart with each other and with the history, and adds the result to v.
func (r *Run) judgeCart(i *inspection, risks risks, v *Verdict) {
	views := i.views()
	if len(views) < 2 {
		v.Uncompared++
	}

	switch {
	case len(views) == 0:
		v.Unchecked++
	case allEqual(views):
		i.cart.compare(views[0].cart.LineItems, risks, v)
	case allMissing(views):
		if risks.fate(i.cart.created) == applied {
			v.Lost++
			v.addFinding("cart %s: missing on all nodes that responded", i.cart.id)
		} else {
			v.AtRiskLost++
		}
		i.cart.compare(nil, risks, v)
	default:
		v.Diverged++
		v.Unequal++
		v.Unchecked++
		v.addFinding("cart %s differs between nodes: %s", i.cart.id, r.describe(views))
		return
	}

	if len(views) < len(r.options.Nodes) {
		v.Unequal++
	}
}

// compare checks the cart's final lines against its history and adds any violations to v.
func (c *cart) compare(lines []api.LineItem, r risks, v *Verdict) {
	c.mu.Lock()
	defer c.mu.Unlock()
	units := make(map[string]int64, len(c.lines))
	for sku := range c.lines {
		units[sku] = 0
	}
	for _, l := range lines {
		units[l.SKU] = int64(l.Quantity)
	}
	for _, sku := range slices.Sorted(maps.Keys(units)) {
		j := judgment{doubled: 1, why: fmt.Sprintf("%d units of a line that no client added", units[sku])}
		if l := c.lines[sku]; l != nil {
			j = l.judge(units[sku], r)
		}
		v.Lost += j.lost
		v.Resurfaced += j.resurfaced
		v.Doubled += j.doubled
		v.MissingUnits += j.missing
		v.ExtraUnits += j.extra
		v.AtRiskLost += j.atRiskLost
		if j.why != "" {
			v.addFinding("cart %s: %s: %s", c.id, sku, j.why)
		}
	}
}

// entry is one line of the history file. Its JSON form must stay stable.
type entry struct {
	Time       time.Time `json:"time"`
	Type       string    `json:"type"` // invoke, followed by ok, fail (certainly not applied) or unknown
	Operation  uint64    `json:"operation"`
	Client     int       `json:"client"` // -1 for the cart creations in Start
	Cart       string    `json:"cart"`
	Kind       string    `json:"kind"`
	Changes    []change  `json:"changes,omitempty"`    // only in invoke entries
	Durability string    `json:"durability,omitempty"` // only in ok entries
	Replayed   bool      `json:"replayed,omitempty"`   // only in ok entries
}

// WriteLedger writes the history of all writes to w in time order, one JSON object per line. Each write has an entry
// for its start (invoke) and one for its outcome (ok, fail or unknown). The name follows cartload's --ledger flag; the
// history is unrelated to the sales ledger.
func (r *Run) WriteLedger(w io.Writer) error {
	r.mu.Lock()
	carts := slices.Clone(r.all)
	r.mu.Unlock()
	var entries []entry
	for _, c := range carts {
		entries = append(entries, c.entries(r.began)...)
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return a.Time.Compare(b.Time) })
	lines := json.NewEncoder(w)
	for _, e := range entries {
		if err := lines.Encode(e); err != nil {
			return err
		}
	}
	return nil
}

// entries returns the cart's history. Times are monotonic offsets added to began, so that a step of the wall clock
// cannot reorder them.
func (c *cart) entries(began time.Time) []entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	var entries []entry
	for _, w := range append([]*write{c.created}, c.writes...) {
		e := entry{Time: began.Add(w.took.from.Sub(began)), Type: "invoke", Operation: w.id, Client: w.client, Cart: c.id, Kind: w.kind}
		end := e
		e.Changes = w.changes
		entries = append(entries, e)
		if w.took.to.IsZero() {
			continue // still in flight
		}
		end.Time = began.Add(w.took.to.Sub(began))
		end.Durability = w.durability
		end.Replayed = w.replayed
		end.Type = map[outcome]string{unknownOutcome: "unknown", failed: "fail", acknowledged: "ok"}[w.outcome]
		entries = append(entries, end)
	}
	return entries
}
