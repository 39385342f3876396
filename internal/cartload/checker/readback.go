package checker

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/cartclient"
)

// minHang is the shortest silence that makes a node count as hanging. A healthy node responds within this time.
const minHang = 2 * time.Second

// readBack holds the nodes' latest responses for the carts of an audit. Each node is read independently, so that a
// node that hangs cannot use up the time of the others.
type readBack struct {
	run         *Run
	began       time.Time
	inspections []*inspection

	mu             sync.Mutex    // guards the fields below and the inspections while nodes are being read
	paces          []pace        // indexed by node
	took           time.Duration // until the last cart converged or the context ended
	lastDifference string        // see Verdict.Last
}

// inspection holds each node's latest response for one cart.
type inspection struct {
	cart      *cart
	shown     []response // indexed by node
	converged bool       // all nodes returned the same cart, so shown is final
}

// pace records how promptly a node has responded during an audit.
type pace struct {
	last    time.Time // arrival of the latest view
	slowest time.Duration
}

// isHanging reports whether the node has stopped responding. A node that was slow all along gets more time.
func (p pace) isHanging() bool {
	return time.Since(p.last) > max(minHang, 2*p.slowest)
}

// readBack reads the carts from all nodes until they have converged or ctx ends.
func (r *Run) readBack(ctx context.Context, carts []*cart) *readBack {
	nodes := len(r.options.Nodes)
	b := &readBack{run: r, began: time.Now(), paces: make([]pace, nodes)}
	for _, c := range carts {
		i := &inspection{cart: c}
		for node := range nodes {
			i.shown = append(i.shown, timedOut(node))
		}
		b.inspections = append(b.inspections, i)
	}

	var readers sync.WaitGroup
	for node := range nodes {
		readers.Go(func() { b.poll(ctx, node) })
	}
	readers.Wait()

	if len(b.pending()) > 0 {
		b.took = time.Since(b.began)
		b.forgetHangingNodes()
	}
	return b
}

// timedOut returns the response that stands for a read that did not finish within the audit.
func timedOut(node int) response {
	return response{Attempt: Attempt{Node: node, Outcome: Unknown, Problem: cartclient.TimedOut}}
}

// poll reads the pending carts from one node, round after round, until none is left or ctx ends.
func (b *readBack) poll(ctx context.Context, node int) {
	for ctx.Err() == nil {
		var reads sync.WaitGroup
		slots := make(chan struct{}, auditors)
		for _, i := range b.pending() {
			slots <- struct{}{}
			reads.Go(func() {
				defer func() { <-slots }()
				b.read(ctx, i, node)
			})
		}
		reads.Wait()

		pending := b.pending()
		if len(pending) == 0 {
			return
		}
		b.noteDifference(pending[0])
		retry.Sleep(ctx, pollInterval/4)
	}
}

// pending returns the carts that have not converged.
func (b *readBack) pending() []*inspection {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(b.inspections), func(i *inspection) bool { return i.converged })
}

func (b *readBack) noteDifference(i *inspection) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !i.converged {
		b.lastDifference = b.run.describe(i.shown)
	}
}

// read reads one cart from one node. If ctx interrupts the read, the cart keeps the node's previous response.
func (b *readBack) read(ctx context.Context, i *inspection, node int) {
	q := request{kind: "read", method: http.MethodGet, path: i.cart.path(), cart: i.cart, number: i.cart.number}
	a := b.run.send(ctx, q, -1, node)
	if hasEnded(ctx) {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if a.isView() {
		b.paces[node] = pace{last: time.Now(), slowest: max(b.paces[node].slowest, a.Took)}
	}
	if i.converged {
		return
	}
	i.shown[node] = a
	if allEqual(i.shown) && !slices.ContainsFunc(b.paces, pace.isHanging) {
		i.converged = true
		b.took = time.Since(b.began)
	}
}

// hasEnded reports whether ctx has ended or reached its deadline. A dial can fail at the deadline just before ctx does.
func hasEnded(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	expired := hasDeadline && !time.Now().Before(deadline)
	return expired || ctx.Err() != nil
}

// forgetHangingNodes discards the views of nodes that stopped responding during the audit. Those views date from
// before the carts had to converge, so they prove no divergence.
func (b *readBack) forgetHangingNodes() {
	pending := b.pending()
	for node, p := range b.paces {
		if !p.isHanging() {
			continue
		}
		for _, i := range pending {
			if i.shown[node].isView() {
				i.shown[node] = timedOut(node)
			}
		}
	}
}

// unreachable returns the nodes that gave no view of at least one cart, with the reason for the first such cart.
func (b *readBack) unreachable() []Unreachable {
	var all []Unreachable
	for node, n := range b.run.options.Nodes {
		u := Unreachable{Node: n.Name}
		for _, i := range b.inspections {
			a := &i.shown[node]
			if a.isView() {
				continue
			}
			if u.Carts == 0 {
				u.Reason = a.failure()
			}
			u.Carts++
		}
		if u.Carts > 0 {
			all = append(all, u)
		}
	}
	return all
}

// isView reports whether the response is the node's view of the cart, even a wrong one. It is not if the node did not
// respond or asked for a retry, or if a proxy responded in its place.
func (a *response) isView() bool {
	switch a.Outcome {
	case Unknown:
		return false
	case Refused:
		return a.Problem == cartNotFound
	}
	return !isGatewayError(a.status)
}

// failure says in a few words why the response is not a view.
func (a *response) failure() string {
	switch {
	case a.Outcome == Refused:
		return fmt.Sprintf("status %d, %s", a.status, a.Problem)
	case isGatewayError(a.status):
		return fmt.Sprintf("status %d", a.status)
	}
	return a.Problem
}

// views returns the responses of the nodes that responded for the cart.
func (i *inspection) views() []response {
	return slices.DeleteFunc(slices.Clone(i.shown), func(a response) bool { return !a.isView() })
}

// allEqual reports whether all responses have the cart, with the same ETag and body.
func allEqual(shown []response) bool {
	return !slices.ContainsFunc(shown, func(a response) bool {
		return a.Outcome != OK || a.etag != shown[0].etag || !bytes.Equal(a.body, shown[0].body)
	})
}

// allMissing reports whether all responses are cart-not-found.
func allMissing(shown []response) bool {
	return !slices.ContainsFunc(shown, func(a response) bool { return a.Problem != cartNotFound })
}

// describe formats the nodes' responses for a cart, with up to 1,000 bytes of each body.
func (r *Run) describe(shown []response) string {
	var s strings.Builder
	for _, a := range shown {
		fmt.Fprintf(&s, "%s: %s %s %.1000s; ", r.options.Nodes[a.Node].Name, a.Problem, a.etag, a.body)
	}
	return s.String()
}
