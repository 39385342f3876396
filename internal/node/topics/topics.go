// Package topics lists the topics under which a node announces values to other nodes.
//
// A process may announce at most eight topics, and the error for a ninth would appear only in a configuration that uses all
// of them. Every announcement therefore goes through this package, whose tests announce all topics at once.
package topics

import "log/slog"

// Topic is a registered topic.
type Topic struct{ name string }

// The topics. Nodes of other releases read them, so the names must never change.
var (
	CustomerKey    = register("customer-key")
	Epoch          = register("epoch")
	Handover       = register("handover")
	Ledger         = register("ledger")
	LedgerCheck    = register("ledger-check")
	LedgerFollower = register("ledger-follower")
	Limits         = register("limits")
	Pricing        = register("pricing")
)

var all []Topic

func register(name string) Topic {
	all = append(all, Topic{name})
	return Topic{name}
}

// Name returns the name by which to look up the announcements of other nodes.
func (t Topic) Name() string { return t.name }

// Cluster sends announcements to other nodes.
type Cluster interface {
	Announce(topic, value string) error
}

// Announce replaces this node's value under t. An empty value withdraws it. A value of more than 64 bytes is a bug that the
// caller cannot handle, so Announce logs the error.
func (t Topic) Announce(to Cluster, value string, log *slog.Logger) {
	if err := to.Announce(t.name, value); err != nil {
		log.Error("cannot announce a value, so other nodes keep the previous one; report this as a bug", "topic", t.name, "error", err)
	}
}
