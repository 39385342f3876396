package status

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// Audit is the status of the audit of the node's store. Nodes that share a database report the same passes.
type Audit struct {
	Coordinator bool       `json:"coordinator"`       // this node runs the passes
	Rate        int        `json:"rate"`              // this node's --audit-rate
	Known       bool       `json:"known"`             // the passes could be read from the store
	Current     *AuditPass `json:"current,omitempty"` // nil unless a pass is running
	Last        *AuditPass `json:"last,omitempty"`    // the latest completed pass

	// The work of this node since startup.
	Carts    int64 `json:"carts"`
	Repaired int64 `json:"repaired"`
}

// AuditPass is the progress or the result of one walk through all stored carts.
type AuditPass struct {
	Number    int64     `json:"number"`
	Began     time.Time `json:"began"`
	Ended     time.Time `json:"ended,omitzero"`
	Requested bool      `json:"requested"` // started by cartd audit
	Rate      int       `json:"rate"`      // carts a second
	Progress  float64   `json:"progress"`  // from 0 to 1
	Carts     int64     `json:"carts"`
	Repaired  int64     `json:"repaired"`           // carts updated from remote regions
	Queued    int64     `json:"queued"`             // carts with an unfinished login merge or erasure
	LeftOut   []string  `json:"left_out,omitempty"` // regions with which some carts were not compared
	Error     string    `json:"error,omitempty"`    // why the pass currently makes no progress
}

// Counts describes what the pass has done, such as "1200 carts, 3 repaired".
func (p *AuditPass) Counts() string {
	text := fmt.Sprintf("%s, %d repaired", countCarts(p.Carts), p.Repaired)
	if p.Queued > 0 {
		text += fmt.Sprintf(", %d queued for review", p.Queued)
	}
	return text
}

func countCarts(n int64) string {
	if n == 1 {
		return "1 cart"
	}
	return fmt.Sprintf("%d carts", n)
}

// Percent returns the progress, rounded down.
func (p *AuditPass) Percent() int { return int(100 * p.Progress) }

// audit reports a pass that is stuck or incomplete. That is no risk to writes, and must not block a rolling restart.
func (all *findings) audit(doc *Document) {
	a := doc.Audit
	if a == nil {
		return
	}
	if p := a.Current; p != nil && p.Error != "" {
		all.add(OK, "audit", "is retrying at %d%%: %s", p.Percent(), p.Error)
	}
	p, which := a.Last, "the last pass"
	currentIsIncomplete := a.Current != nil && len(a.Current.LeftOut) > 0
	if p == nil || currentIsIncomplete {
		p, which = a.Current, "the running pass"
	}
	if p == nil {
		return
	}
	missed := slices.DeleteFunc(slices.Clone(p.LeftOut), func(region string) bool { return slices.Contains(doc.ForgottenRegions, region) })
	if len(missed) > 0 {
		all.add(OK, "audit", "%s left out %s, which did not respond; run cartd audit once it does", which, strings.Join(missed, ", "))
	}
}

// AuditScope identifies the store that the node audits: nodes with the same scope share their passes.
func (r *Reading) AuditScope() string {
	if doc := r.Status; doc.Node != nil && doc.shared() {
		return "region " + doc.Node.Region
	}
	return "node " + r.Address
}

// writeAudits prints a line on the audit of each region. Of nodes with a store each, it shows the one that is furthest
// behind.
func writeAudits(w io.Writer, up []Reading) {
	docs := pickPerRegion(up, func(doc *Document) bool { return doc.Audit != nil }, func(doc, best *Document) bool {
		if doc.shared() {
			return doc.Audit.Coordinator || !best.Audit.Known
		}
		return doc.Audit.lastEnded().Before(best.Audit.lastEnded())
	})
	for _, doc := range docs {
		fmt.Fprintf(w, "audit%s: %s\n", doc.inRegion(len(docs)), doc.auditSummary())
	}
}

func (a *Audit) lastEnded() time.Time {
	if a.Last == nil {
		return time.Time{}
	}
	return a.Last.Ended
}

func (doc *Document) auditSummary() string {
	a := doc.Audit
	if !a.Known {
		return "unknown, because the " + doc.storeName() + " did not respond"
	}
	last := "none completed yet"
	if a.Last != nil {
		last = fmt.Sprintf("last completed %s ago", InWords(doc.since(a.Last.Ended).Truncate(time.Second)))
	}
	if p := a.Current; p != nil {
		return fmt.Sprintf("%d%% done (%s); %s", p.Percent(), p.Counts(), last)
	}
	if a.Last != nil {
		last += " (" + a.Last.Counts() + ")"
	}
	if a.Rate == 0 {
		return "only on command; " + last
	}
	return last
}

// pickPerRegion returns one eligible status of each region, in the order of the readings. better reports whether doc is to
// replace the best one so far.
func pickPerRegion(up []Reading, eligible func(*Document) bool, better func(doc, best *Document) bool) (docs []*Document) {
	for _, r := range up {
		doc := r.Status
		if !eligible(doc) {
			continue
		}
		switch i := slices.IndexFunc(docs, func(d *Document) bool { return d.region() == doc.region() }); {
		case i < 0:
			docs = append(docs, doc)
		case better(doc, docs[i]):
			docs[i] = doc
		}
	}
	return docs
}

// region returns the name of the node's region, or "" if it is standalone.
func (doc *Document) region() string {
	if doc.Node == nil {
		return ""
	}
	return doc.Node.Region
}

// inRegion returns a suffix that names the node's region, if the summary covers several.
func (doc *Document) inRegion(regions int) string {
	if regions < 2 || doc.Node == nil {
		return ""
	}
	return " in " + doc.Node.Region
}
