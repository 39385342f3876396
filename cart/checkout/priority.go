package checkout

import "context"

// Priority orders the calls that wait for a busy ledger. Greater values go first.
type Priority int

// The priorities of ledger calls. Work in progress precedes new work, so that an overloaded ledger still completes
// sales.
const (
	PriorityReport     Priority = iota - 2 // lists and statistics, which must never delay a sale
	PriorityOpening                        // the first ledger call when a checkout is opened
	PriorityNormal                         // the default
	PriorityCompletion                     // the shopper has paid
)

type priorityKey struct{}

// WithPriority returns a context whose ledger calls have priority p.
func WithPriority(ctx context.Context, p Priority) context.Context {
	return context.WithValue(ctx, priorityKey{}, p)
}

// PriorityOf returns the priority that [WithPriority] set, or PriorityNormal.
func PriorityOf(ctx context.Context) Priority {
	p, _ := ctx.Value(priorityKey{}).(Priority)
	return p
}
