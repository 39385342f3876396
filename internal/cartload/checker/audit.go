package checker

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/api"
	"cartd/internal/base/retry"
)

// Verdict counts the violations that an audit found. A write that changed several lines counts once per line.
type Verdict struct {
	Lost       int           // writes that were acknowledged or seen by a client, but are missing or undone
	Resurfaced int           // lines that reappeared after an acknowledged removal
	Doubled    int           // writes applied more often than the history allows
	AtRiskLost int           // missing writes that [Run.AtRisk] had declared at risk; not a violation
	Sessions   int           // responses older than their client's earlier reads or writes
	Wrong      int           // impossible responses, and operations that no node accepted in time
	Unequal    int           // carts that still differed between nodes when the context ended
	Converged  time.Duration // time from the start of the audit until all nodes agreed or the context ended
	Last       string        // the nodes' responses for the last cart that still differed
	Findings   []string      // one sentence per violation, at most 50

	MissingUnits, ExtraUnits int64 // lower bounds on the units of the lost and the doubled writes
}

// OK reports whether the audit found no violation.
func (v Verdict) OK() bool {
	return v.Lost+v.Resurfaced+v.Doubled+v.Sessions+v.Wrong+v.Unequal == 0
}

// String summarizes the verdict in one line.
func (v Verdict) String() string {
	return fmt.Sprintf("%d lost, %d resurfaced, %d doubled, %d lost at risk, %d session violations, %d wrong, %d carts unequal; converged within %v",
		v.Lost, v.Resurfaced, v.Doubled, v.AtRiskLost, v.Sessions, v.Wrong, v.Unequal, v.Converged.Round(time.Millisecond))
}

func (v *Verdict) addFinding(format string, args ...any) {
	if len(v.Findings) < maxFindings {
		v.Findings = append(v.Findings, fmt.Sprintf(format, args...))
	}
}

// Audit reads every cart from every node until all nodes return the same ETag and body, or until ctx ends. It then
// compares each cart that converged with the history. Audit first waits for the clients to finish, and stops the run
// before it returns.
func (r *Run) Audit(ctx context.Context) Verdict {
	r.Finish()
	defer r.Stop()
	began := time.Now()
	r.mu.Lock()
	v := Verdict{Sessions: int(r.totals.Sessions), Wrong: int(r.totals.Wrong)}
	risks := slices.Clone(r.risks)
	inspections := make([]*inspection, len(r.all))
	for i, c := range r.all {
		inspections[i] = &inspection{cart: c}
	}
	r.mu.Unlock()

	for pending := inspections; len(pending) > 0 && ctx.Err() == nil; {
		r.inspect(ctx, pending)
		pending = slices.DeleteFunc(slices.Clone(pending), (*inspection).equal)
		if len(pending) > 0 {
			v.Last = r.differences(pending[0])
			retry.Sleep(ctx, pollInterval/4)
		}
	}
	v.Converged = time.Since(began)
	for _, i := range inspections {
		switch {
		case i.equal():
			i.cart.compare(i.shown[0].cart.LineItems, risks, &v)
		case i.gone():
			if risks.fate(i.cart.created) == applied {
				v.Lost++
				v.addFinding("cart %s: missing on all nodes", i.cart.id)
			} else {
				v.AtRiskLost++
			}
			i.cart.compare(nil, risks, &v)
		default:
			v.Unequal++
			v.addFinding("cart %s differs between nodes: %s", i.cart.id, r.differences(i))
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.violations {
		v.addFinding("%s", c)
	}
	return v
}

// inspection holds each node's latest response for one cart.
type inspection struct {
	cart  *cart
	shown []response // indexed by node; nil before the first round
}

// inspect reads the given carts from every node, a few carts at a time. If ctx interrupts a round, the cart keeps the
// responses of its previous round.
func (r *Run) inspect(ctx context.Context, all []*inspection) {
	var working sync.WaitGroup
	slots := make(chan struct{}, auditors)
	for _, i := range all {
		slots <- struct{}{}
		working.Go(func() {
			defer func() { <-slots }()
			var shown []response
			for node := range r.options.Nodes {
				shown = append(shown, r.send(ctx, request{
					kind: "read", method: http.MethodGet, path: i.cart.path(), cart: i.cart, number: i.cart.number,
				}, -1, node))
			}
			if ctx.Err() == nil || i.shown == nil {
				i.shown = shown
			}
		})
	}
	working.Wait()
}

// equal reports whether all nodes returned the cart with the same ETag and body.
func (i *inspection) equal() bool {
	return len(i.shown) > 0 && !slices.ContainsFunc(i.shown, func(a response) bool {
		return a.Outcome != OK || a.etag != i.shown[0].etag || !bytes.Equal(a.body, i.shown[0].body)
	})
}

// gone reports whether every node responded with cart-not-found.
func (i *inspection) gone() bool {
	return len(i.shown) > 0 && !slices.ContainsFunc(i.shown, func(a response) bool { return a.Problem != cartNotFound })
}

// differences formats each node's response for a cart, with up to 1,000 bytes of each body.
func (r *Run) differences(i *inspection) string {
	var s strings.Builder
	for node, a := range i.shown {
		fmt.Fprintf(&s, "%s: %s %s %.1000s; ", r.options.Nodes[node].Name, a.Problem, a.etag, a.body)
	}
	return s.String()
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
