package node

import (
	"context"
	"fmt"
	"log/slog"

	"cartd/internal/node/reload"
	"cartd/internal/node/topics"
)

// sameLimits warns while another node's products file has other sales limits. It blocks nothing, because a new file never
// reaches all nodes at once. The value is [reload.Limits.Summary].
var sameLimits = agreement{
	topic: topics.Limits,
	conflict: func(own, other, otherNode string) string {
		if other == own {
			return ""
		}
		return fmt.Sprintf("the nodes have different sales limits: %s here, %s at %s", own, other, otherNode)
	},
	logBlocked: func(log *slog.Logger, conflict string) {
		log.Warn("a node with a higher sales limit, or none, can sell too many units; give all nodes the same products file", "why", conflict)
	},
	logAgreed: func(log *slog.Logger, _ string) { log.Info("all nodes have the same sales limits again") },
}

// compareLimits keeps comparing the sales limits of the products file with those of the other nodes.
func (n *Node) compareLimits() {
	file := n.files[n.config.Catalog.Flag()]
	if file == nil || n.region == nil {
		return
	}
	g := &n.pricing.limits
	*g = gate{rule: &sameLimits, region: n.region, log: n.log}
	n.background(func(ctx context.Context) {
		every(ctx, reload.Every, func() {
			g.announce(file.Limits().Summary)
			_ = g.compare() // compare logs a conflict
		})
	})
}

// limitNotes returns the reasons why a sales limit may not apply.
func (n *Node) limitNotes() (notes []string) {
	if endpoint := n.pricing.catalog; endpoint != nil {
		if lost := endpoint.LostLimits(); len(lost) > 0 {
			notes = append(notes, "the catalog endpoint no longer sends the sales limit of "+reload.NameSKUs(lost))
		}
	}
	file := n.files[n.config.Catalog.Flag()]
	if file == nil {
		return notes
	}
	if lifted := file.Limits().Lifted; lifted != "" {
		notes = append(notes, "a new products file has lifted the sales limit of "+lifted)
	}
	if removed := file.Limits().Removed; removed != "" {
		effect := "a back end can sell it only if no payment has counted toward that limit"
		if n.config.KeepPrices {
			effect = "it applies only until this node restarts"
		}
		notes = append(notes, "a new products file omits "+removed+", which had a sales limit; "+effect)
	}
	if _, conflict, _ := n.pricing.limits.status(); conflict != "" {
		notes = append(notes, conflict)
	}
	return notes
}
