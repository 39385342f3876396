package checker

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	api "cartd/api/client"
	"cartd/internal/base/retry"
)

const (
	// retryDelay is the mean pause before a retry.
	retryDelay = 30 * time.Millisecond
	// sharedLines is the number of lines per cart that all clients add to.
	sharedLines = 4
	// maxUnits is the largest quantity of one add.
	maxUnits = 9
)

// client simulates one user, who runs one operation at a time.
type client struct {
	*Run
	number int // -1 for the client that creates carts in Start
	random *rand.Rand
	node   int           // node of the last attempt, or -1
	views  map[int]*view // keyed by cart number
}

// view is one client's knowledge of a cart.
type view struct {
	cart         *cart
	context      string // Cart-Context of the last response
	observations map[string]observation
	removable    []api.LineItem // ONCE- lines in the last response
	own          int            // number of own lines abandoned so far, which is the suffix of the current one
}

func (r *Run) newClient(number int) *client {
	return &client{
		Run: r, number: number, node: -1, views: make(map[int]*view),
		random: rand.New(rand.NewPCG(r.options.Seed, uint64(number))),
	}
}

func newView(c *cart) *view {
	return &view{cart: c, context: c.context, observations: make(map[string]observation)}
}

// shop runs operations until the run stops.
func (cl *client) shop() {
	for retry.Sleep(cl.stopping, cl.randomDelay(cl.options.Rest)) {
		if v := cl.choose(); v != nil {
			cl.act(v)
		}
	}
}

// randomDelay returns a duration between 0.5 and 1.5 times mean.
func (cl *client) randomDelay(mean time.Duration) time.Duration {
	return mean/2 + time.Duration(cl.random.Int64N(int64(mean)+1))
}

// choose picks a random cart that the client may use. It returns nil if that cart is full and cannot be replaced.
func (cl *client) choose() *view {
	for {
		i := cl.random.IntN(cl.options.Carts)
		c := cl.cart(i)
		if c.owner >= 0 && c.owner != cl.number {
			continue // cart 0 is always shared, so the loop terminates
		}
		if c.isFull() {
			c = cl.replace(c)
			if c == nil {
				return nil
			}
		}
		if cl.views[i] == nil || cl.views[i].cart != c {
			cl.views[i] = newView(c)
		}
		return cl.views[i]
	}
}

// act runs one random operation on a cart.
func (cl *client) act(v *view) {
	if c, ok := cl.mark(v.cart); ok {
		cl.add(v, c)
		return
	}
	once := func() change {
		return change{add, fmt.Sprintf("%s%d-%d", oncePrefix, cl.number, cl.operations.Add(1)), cl.units()}
	}
	shared := func() change {
		return change{add, fmt.Sprint(sharedPrefix, cl.random.IntN(sharedLines)), cl.units()}
	}
	if v.cart.owner >= 0 {
		shared = once // owned carts get cleared, so they cannot have grow-only lines
	}
	n := cl.random.IntN(20)
	if overwrites := n >= 9 && n <= 16; overwrites && cl.options.ReadFirst && !cl.read(v) {
		return
	}
	switch {
	case n < 6:
		cl.add(v, shared())
	case n < 9:
		cl.add(v, once())
	case n < 11:
		cl.commands(v, set, cl.set(v))
	case n == 11:
		if v.observations[cl.ownSKU(v)].present() {
			cl.commands(v, remove, change{Type: remove, SKU: cl.ownSKU(v)})
		} else {
			cl.commands(v, set, cl.set(v))
		}
	case n == 12:
		cl.commands(v, "batch", shared(), cl.set(v))
	case n < 16 && len(v.removable) > 0:
		cl.remove(v)
	case n == 16 && v.cart.owner >= 0:
		cl.clear(v)
	default:
		cl.read(v)
	}
}

func (cl *client) units() int64 { return 1 + cl.random.Int64N(maxUnits) }

// ownSKU returns the SKU of the line that only this client writes.
func (cl *client) ownSKU(v *view) string { return fmt.Sprintf("%s%d-%d", ownPrefix, cl.number, v.own) }

// set returns the next assignment for the client's own line, which is one unit more than the last.
func (cl *client) set(v *view) change {
	return change{set, cl.ownSKU(v), v.observations[cl.ownSKU(v)].units + 1}
}

// add adds units to a line. One time in three, it does not retry an attempt with an unknown outcome.
func (cl *client) add(v *view, c change) {
	body := marshal(api.LineItemAdd{SKU: c.SKU, Quantity: pointer(int(c.Units))})
	cl.write(v, request{kind: add, method: http.MethodPost, path: "/line-items", body: body, leaveUnknown: cl.random.IntN(3) == 0}, c)
}

// commands sends changes in one batch request.
func (cl *client) commands(v *view, kind string, changes ...change) {
	var batch api.OperationBatch
	for _, c := range changes {
		o := api.Operation{Type: api.OperationType(c.Type), SKU: &c.SKU}
		if c.Type != remove {
			o.Quantity = pointer(int(c.Units))
		}
		batch.Operations = append(batch.Operations, o)
	}
	q := request{kind: kind, method: http.MethodPost, path: "/operations", body: marshal(batch), leaveUnknown: cl.random.IntN(8) == 0}
	cl.write(v, q, changes...)
}

// remove removes a random ONCE- line that the client has seen, regardless of which client added it.
func (cl *client) remove(v *view) {
	l := v.removable[cl.random.IntN(len(v.removable))]
	c := change{Type: remove, SKU: l.SKU}
	if cl.random.IntN(2) == 0 {
		cl.commands(v, remove, c)
		return
	}
	cl.write(v, request{kind: remove, method: http.MethodDelete, path: "/line-items/" + url.PathEscape(l.ID)}, c)
}

// clear removes every line that the client has seen. The cart must be owned by the client.
func (cl *client) clear(v *view) {
	var changes []change
	for sku, s := range v.observations {
		if s.present() {
			changes = append(changes, change{Type: remove, SKU: sku})
		}
	}
	cl.write(v, request{kind: "clear", method: http.MethodDelete, path: "/line-items"}, changes...)
}

func marshal(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // the request types always marshal
	}
	return string(b)
}

func pointer(n int) *int { return &n }
