package status

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"cartd/gossip/replication"
)

// ChangeLog says how a node of a cluster finds the changes that it has missed.
type ChangeLog struct {
	Used   bool   `json:"used"`              // otherwise the node indexes and scans all stored carts of its slots
	WhyNot string `json:"why_not,omitempty"` // set unless Used
}

// Pull is the progress of copying a remote region's saved changes into this region's database.
type Pull struct {
	Current  bool      `json:"current"`         // nothing is known to be missing
	Last     time.Time `json:"last,omitzero"`   // when the region's log was last read to its end
	FullPass bool      `json:"full_pass"`       // all carts are being compared, because the log does not reach back far enough
	Slots    int       `json:"full_pass_slots"` // the slots that the full pass has compared
	Carts    int64     `json:"carts"`           // carts that this node has pulled since startup
	Rejected int       `json:"rejected_carts"`  // pulled carts that the database rejects
	Error    string    `json:"error,omitempty"` // why the last attempt failed
}

// pulls reports on the coordinator's pulls. The findings on regions and on the store cover their effects.
func (all *findings) pulls(doc *Document) {
	for _, r := range doc.Regions {
		p := r.Pull
		if p == nil {
			continue
		}
		if p.FullPass && r.Unfilled == 0 { // a first pass is reported as filling
			all.add(OK, "pull", "comparing all carts once: %s", FillProgress(replication.Filling{Region: r.Region, Compared: p.Slots}))
		}
		longBehind := !p.Current && !p.FullPass && doc.since(p.Last) > transientLimit
		if pulling := r.Reachable && p.Error == "" && p.Carts > 0 && p.Rejected == 0; longBehind && pulling {
			all.add(OK, "pull", "catching up with %s; %s pulled since startup", r.Region, countCarts(p.Carts))
		}
		if p.Error != "" && r.Reachable && doc.storeWritable() {
			all.add(OK, "pull", "cannot pull changes from %s; retrying: %s", r.Region, p.Error)
		}
		if p.Rejected > 0 {
			all.add(AtRisk, "rejected", "carts from %s that the database rejects while it accepts the others: %d", r.Region, p.Rejected)
		}
	}
}

// writeChangeLogs prints a line for each region on whether it uses the change log, and on its pulls.
func writeChangeLogs(w io.Writer, up []Reading) {
	docs := pickPerRegion(up, func(doc *Document) bool { return doc.ChangeLog != nil }, func(doc, _ *Document) bool {
		return slices.ContainsFunc(doc.Regions, func(r Region) bool { return r.Pull != nil })
	})
	for _, doc := range docs {
		fmt.Fprintf(w, "repair%s: %s\n", doc.inRegion(len(docs)), doc.changeLogSummary())
	}
}

func (doc *Document) changeLogSummary() string {
	if !doc.ChangeLog.Used {
		return "by full index, because " + doc.ChangeLog.WhyNot
	}
	parts := []string{"by change log"}
	for _, r := range doc.Regions {
		if p := r.Pull; p != nil {
			parts = append(parts, fmt.Sprintf("%s %s, %s pulled", r.Region, p.state(), countCarts(p.Carts)))
		}
	}
	if text := strings.Join(parts, "; "); len(text) <= screenWidth-len("repair in : ")-len(doc.region()) {
		return text
	}
	return strings.Join(parts, "\n  ")
}

func (p *Pull) state() string {
	switch {
	case p.FullPass:
		return fmt.Sprintf("%d%% compared", 100*p.Slots/replication.Slots)
	case p.Current:
		return "current"
	}
	return "behind"
}
