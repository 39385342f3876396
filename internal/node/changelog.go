package node

import (
	"slices"

	"cartd/cart"
	"cartd/internal/ops/status"
)

// changeLogStatus says whether this node of a cluster uses the change log. doc must have its outdated nodes.
func (n *Node) changeLogStatus(doc *status.Document) *status.ChangeLog {
	switch {
	case n.service.UsesLog():
		return &status.ChangeLog{Used: true}
	case n.config.DatabaseURL == "":
		return &status.ChangeLog{WhyNot: "SQLite stores have no change log"}
	case n.config.FullIndex:
		return &status.ChangeLog{WhyNot: "--full-index is set"}
	case len(doc.Outdated) > 0:
		return &status.ChangeLog{WhyNot: "an older release is running"}
	}
	return &status.ChangeLog{WhyNot: "another node uses SQLite or --full-index, or ran an older release when last seen"}
}

// fillPulls adds the coordinator's progress with each remote region.
func fillPulls(doc *status.Document, pulls []cart.PullStatus) {
	for _, p := range pulls {
		if i := slices.IndexFunc(doc.Regions, func(r status.Region) bool { return r.Region == p.Region }); i >= 0 {
			doc.Regions[i].Pull = &status.Pull{
				Current: p.Current, Last: adjustToClock(doc, p.LastPull), FullPass: p.FullPass, Slots: p.PassSlots,
				Carts: p.Carts, Rejected: p.Rejected, Error: errorText(p.Err),
			}
		}
	}
}
