package additions

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
)

// features says what each addition is for, by its name. Status and cartd migrate show these words to operators.
var features = map[string]string{
	"labels":       "listing carts",
	"views":        "the views for operators",
	"email_hashes": "fast search of carts by email",
	"probes":       "comparing the nodes' databases",
	"timelines":    "avoiding an old primary after a restart",

	"outbox_index":      "fast webhooks behind abandoned carts",
	"payments":          "payment attempts",
	"list_indexes":      "fast lists of checkouts",
	"attempts":          "references of earlier payment attempts",
	"deferred_erasures": "the ledger's record of deferred erasures",
	"holds":             "holds and sales limits",
	"customer_merges":   "the ledger's record of merged customers",
	"email_index":       "fast search of checkouts by email",
	"reference_indexes": "fast search of checkouts by payment reference",
	"watches":           "payments through --payment-url",
	"processing":        "the ledger's record of slow payments and refunds",
}

// Feature names what is unavailable without a.
func (a Addition) Feature() string { return cmp.Or(features[a.Name], a.Name) }

// Backlog holds the additions that a node cannot make, and that therefore wait for cartd migrate. The zero value is empty.
// It is safe for concurrent use.
type Backlog struct {
	mu      sync.Mutex
	waiting map[string]Addition // by name
}

// Record notes the outcome of [Schema.Apply]. A failure that ends by itself changes nothing.
func (b *Backlog) Record(r Result) {
	for _, o := range r.outcomes {
		temporary := errors.Is(o.err, ErrLargeTable) || errors.Is(o.err, ErrRestoring) || IsContention(o.err)
		if !temporary {
			b.set(o.addition, o.err != nil)
		}
	}
}

// Observe adds the additions that the role may not make, and removes those that are complete.
func (b *Backlog) Observe(st State) {
	for _, a := range st.schema.Additions {
		if err := st.Check(a); err == nil || errors.Is(err, ErrNotPermitted) {
			b.set(a, err != nil)
		}
	}
}

func (b *Backlog) set(a Addition, waits bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !waits {
		delete(b.waiting, a.Name)
		return
	}
	if b.waiting == nil {
		b.waiting = make(map[string]Addition)
	}
	b.waiting[a.Name] = a
}

// Features returns the features of the waiting additions, in the order of their versions.
func (b *Backlog) Features() (names []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	byVersion := func(x, y Addition) int { return cmp.Compare(x.Version, y.Version) }
	for _, a := range slices.SortedFunc(maps.Values(b.waiting), byVersion) {
		names = append(names, a.Feature())
	}
	return names
}
