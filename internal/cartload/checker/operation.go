package checker

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/cartclient"
)

// retryResult says why the retries of an operation ended.
type retryResult int

const (
	succeeded   retryResult = iota // an attempt had the outcome OK
	givenUp                        // the outcome was left unknown, a response was invalid, or time ran out
	contextLost                    // no node has the client's context or the cart
)

// sendWithRetries sends a request to one node after another until an attempt succeeds or the operation is given up.
// mayHaveApplied reports whether a failed attempt may have changed the cart.
func (cl *client) sendWithRetries(q request) (a response, mayHaveApplied bool, e retryResult) {
	e = givenUp
	var unavailable time.Time // when a node first lacked the client's context or the cart
	policy := cartclient.Policy{For: cl.options.Patience, Delay: func() time.Duration { return cl.randomDelay(retryDelay) }}
	err := policy.Do(cl.running, func(left time.Duration) (d cartclient.Decision) {
		node := cl.pick(time.Now().Add(left))
		if node < 0 {
			cl.reportGiveUp(q, "no node is ready")
			return d
		}
		a = cl.send(cl.running, q, cl.number, node)
		cl.count(a)
		mayHaveApplied = mayHaveApplied || a.mayHaveApplied
		missing := a.Problem == contextUnavailable || a.Problem == cartNotFound
		switch {
		case a.Outcome == OK:
			e = succeeded
		case a.Outcome == Wrong:
			cl.recordViolation(&cl.totals.Wrong, "%s at %s: %s", q, cl.options.Nodes[node].Name, a.Problem)
		case cl.running.Err() != nil, q.leaveUnknown && mayHaveApplied:
		case missing && unavailable.IsZero():
			unavailable, d.Retry = a.Began, true
		case missing && time.Since(unavailable) > cl.options.Patience/6:
			e = contextLost
		default:
			d.Retry = true
		}
		return d
	})
	if errors.Is(err, cartclient.ErrGaveUp) {
		cl.reportGiveUp(q, a.Problem)
	}
	return a, mayHaveApplied, e
}

func (cl *client) reportGiveUp(q request, why string) {
	if cl.running.Err() != nil {
		return
	}

	cl.mu.Lock()
	defer cl.mu.Unlock()
	cl.totals.Unaccepted++
	cl.recordViolationLocked(&cl.totals.Wrong, "%s: no node accepted it within %v; last failure: %s", q, cl.options.Patience, why)
}

func (q request) String() string {
	s := fmt.Sprintf("operation %d, %s %s", q.operation, q.method, q.path)
	if q.body != "" {
		s += " " + q.body
	}
	return s
}

// pick chooses a ready node, preferring the client's own region and avoiding the node of the last attempt. If no node
// is ready, it waits for one, and returns -1 after the deadline.
func (cl *client) pick(deadline time.Time) int {
	for {
		if node := cl.balancer.Pick(cl.region(cl.number), cl.node, cl.random); node >= 0 {
			cl.node = node
			return node
		}
		if time.Now().After(deadline) || cl.running.Err() != nil {
			return -1
		}
		retry.Sleep(cl.running, pollInterval/10)
	}
}

// region returns the index of a client's home region. It returns -1 for client -1, which has none.
func (r *Run) region(client int) int {
	if client < 0 {
		return -1
	}
	return client % len(r.balancer.regions)
}

// write sends changes to a cart and records the outcome in the history.
func (cl *client) write(v *view, q request, changes ...change) {
	w := &write{id: cl.operations.Add(1), client: cl.number, kind: q.kind, changes: changes, took: span{from: time.Now()}}
	v.cart.begin(w)
	cl.markSending(v.cart, w)
	cl.updateTotals(func(t *Totals) { t.Operations++ })
	q.operation, q.durability = w.id, cl.durability(v.cart.number)
	a, mayHaveApplied, e := cl.sendWithRetries(v.request(q))
	switch {
	case e == succeeded && !a.lineMissing:
		v.cart.settle(w, acknowledged, a)
		cl.updateTotals(func(t *Totals) { t.acknowledged(w) })
		for _, c := range changes {
			v.observations[c.SKU] = v.observations[c.SKU].after(c)
		}
		cl.checkResponse(v, a)
	case mayHaveApplied:
		v.cart.settle(w, unknownOutcome, a)
		cl.updateTotals(func(t *Totals) { t.Unknown++ })
		v.abandonOwnLine(changes)
	default:
		v.cart.settle(w, failed, a)
		cl.updateTotals(func(t *Totals) { t.Failed++ })
		v.abandonOwnLine(changes)
		if a.lineMissing {
			cl.checkMissingLine(v, w, a)
		}
	}
	cl.markSettled(v.cart, w, a)
	if e == contextLost {
		cl.dropContext(v)
	}
}

// abandonOwnLine switches the client to a new own line if the unsuccessful changes touched the current one.
func (v *view) abandonOwnLine(changes []change) {
	if slices.ContainsFunc(changes, func(c change) bool { return strings.HasPrefix(c.SKU, ownPrefix) }) {
		v.own++
	}
}

// checkMissingLine handles a removal that found no line. Another client must have removed the line first.
func (cl *client) checkMissingLine(v *view, w *write, a response) {
	v.removable = nil
	sku := w.changes[0].SKU
	v.cart.mu.Lock()
	defer v.cart.mu.Unlock()
	if err := v.cart.lines[sku].(*once).missing(w, a.during()); err != nil {
		cl.recordViolation(&cl.totals.Sessions, "%s: %s: %s", cl.describe(v, a), sku, err.why)
	}
}

// read reads and checks a cart, and reports whether the read succeeded.
func (cl *client) read(v *view) bool {
	q := request{operation: cl.operations.Add(1), kind: "read", method: http.MethodGet}
	switch a, _, e := cl.sendWithRetries(v.request(q)); e {
	case succeeded:
		cl.updateTotals(func(t *Totals) { t.Reads++ })
		cl.checkResponse(v, a)
		return true
	case contextLost:
		cl.dropContext(v)
	}
	return false
}

// request adds the cart's path and the client's context to q.
func (v *view) request(q request) request {
	q.path = v.cart.path() + q.path
	q.cart = v.cart
	q.number = v.cart.number
	q.context = v.context
	return q
}

// dropContext discards the client's knowledge of a cart because no node has its context. The client no longer knows the
// value of its own line, so it switches to a new one.
func (cl *client) dropContext(v *view) {
	if v.context == "" || v.cart.owner >= 0 {
		v.cart.retire() // no node has the cart, or it would be unclear which lines a clear observed
		return
	}
	cl.updateTotals(func(t *Totals) { t.Dropped++ })
	*v = view{cart: v.cart, observations: make(map[string]observation), own: v.own + 1}
	cl.read(v)
}

// checkResponse compares the cart in a response with the client's earlier observations and records any violations.
func (cl *client) checkResponse(v *view, a response) {
	units := make(map[string]int64, len(a.cart.LineItems))
	v.context, v.removable = a.context, v.removable[:0]
	for _, l := range a.cart.LineItems {
		units[l.SKU] = int64(l.Quantity)
	}
	for sku := range v.observations {
		units[sku] += 0
	}
	var wrong, back []string
	v.cart.mu.Lock()
	defer v.cart.mu.Unlock()
	for sku, n := range units {
		err := impossibility("%d units of a line that no client added", n)
		if l := v.cart.lines[sku]; l != nil {
			v.observations[sku], err = l.shown(v.observations[sku], n, a.during())
		}
		switch {
		case err == nil:
		case err.impossible:
			wrong = append(wrong, sku+": "+err.why)
		default:
			back = append(back, sku+": "+err.why)
		}
	}
	for _, l := range a.cart.LineItems {
		if line, ok := v.cart.lines[l.SKU].(*once); ok && cl.options.ReadFirst && line.removed() {
			continue // a second removal would hide that the first was undone
		}
		if strings.HasPrefix(l.SKU, oncePrefix) && v.observations[l.SKU].present() {
			v.removable = append(v.removable, l)
		}
	}
	if len(wrong) > 0 {
		cl.recordViolation(&cl.totals.Wrong, "%s: %s", cl.describe(v, a), strings.Join(wrong, "; "))
	}
	if len(back) > 0 {
		cl.recordViolation(&cl.totals.Sessions, "%s: %s", cl.describe(v, a), strings.Join(back, "; "))
	}
}

// describe identifies a response in a finding.
func (cl *client) describe(v *view, a response) string {
	return fmt.Sprintf("client %d, operation %d (%s), cart %s at %s", cl.number, a.Operation, a.Kind, v.cart.id, cl.options.Nodes[a.Node].Name)
}

// create creates a cart, or returns nil. Each retry creates another cart; one whose response was lost is never used.
func (cl *client) create(number int) *cart {
	q := request{
		operation: cl.operations.Add(1), kind: "create", method: http.MethodPost, path: "/v1/carts", body: `{"currency":"EUR"}`,
		number: number, durability: cl.durability(number),
	}
	began := time.Now()
	a, _, e := cl.sendWithRetries(q)
	if e != succeeded {
		return nil
	}
	c := &cart{
		number: number, id: a.cart.ID, token: a.token, context: a.context, owner: -1,
		maxWrites: cl.options.CartWrites, lines: make(map[string]line),
		created: &write{
			id: q.operation, client: cl.number, kind: q.kind, took: span{began, time.Now()}, outcome: acknowledged,
			node: a.Node, durability: a.Durability,
		},
	}
	if isOwned(number) {
		c.owner = number / ownedCartEvery % max(1, cl.options.Clients)
	}
	cl.updateTotals(func(t *Totals) { t.Created++ })
	return c
}

// isOwned reports whether the carts with this number belong to a single client.
func isOwned(number int) bool { return number%ownedCartEvery == ownedCartEvery-1 }

// replace returns the successor of a full cart. It returns nil if creating one fails or the run is stopping.
func (cl *client) replace(old *cart) *cart {
	cl.replacing.Lock()
	defer cl.replacing.Unlock()
	if c := cl.cart(old.number); c != old {
		return c // another client has already replaced it
	}
	if cl.stopping.Err() != nil {
		return nil // many clients may have queued here behind one that failed
	}
	c := cl.create(old.number)
	if c != nil {
		cl.install(c)
	}
	return c
}

func (r *Run) durability(cart int) string {
	if r.options.Durability == nil {
		return ""
	}
	return r.options.Durability(cart)
}

// count adds an attempt to the totals and passes it to Options.Observe.
func (r *Run) count(a response) {
	r.updateTotals(func(t *Totals) {
		t.Attempts++
		switch a.Outcome {
		case Refused:
			t.Refused++
			t.Retries[a.Problem]++
		case Unknown:
			t.Retries[a.Problem]++
		}
	})
	if r.options.Observe != nil {
		r.options.Observe(a.Attempt)
	}
}

func (t *Totals) acknowledged(w *write) {
	t.Acknowledged++
	if w.byPeers() {
		t.ByPeers++
	} else {
		t.ByDatabase++
	}
	if w.replayed {
		t.Replays++
	}
}

func (r *Run) updateTotals(count func(*Totals)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	count(&r.totals)
}

// recordViolation increments count, a field of r.totals, and keeps the violation's description for the verdict.
func (r *Run) recordViolation(count *int64, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recordViolationLocked(count, format, args...)
}

func (r *Run) recordViolationLocked(count *int64, format string, args ...any) {
	*count++
	if len(r.violations) < maxFindings {
		r.violations = append(r.violations, fmt.Sprintf(format, args...))
	}
}

// Totals returns a snapshot of the run's counters.
func (r *Run) Totals() Totals {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.totals
	t.Retries = maps.Clone(t.Retries)
	return t
}
