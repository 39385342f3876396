package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// customer simulates a shopper with several devices, who shops both as a guest and logged in. Each add uses a unique
// product, so the responses determine what the customer's cart must contain.
type customer struct {
	world    *world
	name     string
	products map[string]*product
	guests   []*deviceCart
	erased   bool
}

type product struct {
	in          *deviceCart
	removed     bool // its removal was acknowledged, or the cart has expired
	unconfirmed bool // the outcome of its add or removal is unknown
}

// deviceCart is one device's view of a cart.
type deviceCart struct {
	id     rules.ID
	access cart.Access
	seen   *rules.State // the last state that the device saw
	login  bool         // a login merge of this guest cart was attempted
	merged bool         // the merge was acknowledged
}

var customerKey = rules.CustomerKey{1}

func (c *customer) customerCart() *deviceCart {
	return &deviceCart{id: customerKey.CartID(c.name, "EUR", 0), access: cart.Access{Customer: c.name}}
}

// runRequest calls do with n's Service and a timeout of clientTimeout. It returns errGone if n is nil or dies.
func (w *world) runRequest(n *node, do func(context.Context, *cart.Service) error) error {
	if n == nil {
		return errGone
	}
	done := make(chan struct{})
	var err error
	w.start(n, n.name()+" customer", func() {
		defer close(done)
		ctx, cancel := threads{&w.scheduler, n}.WithTimeout(n.running, clientTimeout)
		defer cancel()
		if err = do(ctx, n.service); n.dead {
			err = errGone
		}
	})
	w.wait(done, nil, nil)
	return err
}

// retryUntilFinal retries a request at random nodes until it succeeds or is rejected permanently. It returns the reason
// for the rejection, or "" on success. The run fails if neither happens within three minutes.
func (w *world) retryUntilFinal(action string, do func(context.Context, *cart.Service) error) rules.Reason {
	for end := w.now + 3*time.Minute; !w.failed() && len(w.live()) > 0; w.sleep(200*time.Millisecond, nil) {
		n := w.anyNode()
		err := w.runRequest(n, do)
		w.trace("%s at %s: %v", action, n.name(), err)
		switch reason := reasonOf(err); {
		case err == nil:
			return ""
		case reason == rules.Merged, reason == rules.CustomerErased, reason == rules.NotFound:
			return reason
		case w.now > end:
			w.fail("liveness", "%s has been failing for minutes: %v", action, err)
		}
	}
	return rules.Unavailable
}

// write returns a request that executes command with the given idempotency key. A removal carries the context that the
// device last saw.
func (b *deviceCart) write(key string, command rules.Command) func(context.Context, *cart.Service) error {
	q := &cart.Request{Cart: b.id, Access: b.access, Key: key, Steps: []rules.Step{{Command: command}}}
	if _, removes := command.(rules.Remove); removes {
		q.Context = rules.ContextOf(b.seen.VV)
	}
	return func(ctx context.Context, s *cart.Service) error {
		result, err := s.Execute(ctx, q)
		if err == nil {
			b.seen = result.State
		}
		return err
	}
}

// newProduct registers a unique product as unconfirmed in the cart b, and returns it with the request that adds it.
func (c *customer) newProduct(b *deviceCart) (*product, func(context.Context, *cart.Service) error) {
	sku := fmt.Sprint(c.name, len(c.products))
	c.products[sku] = &product{in: b, unconfirmed: true}
	c.world.trace("%s goes to %v", sku, b.id)
	return c.products[sku], b.write(sku, rules.Add{Line: rules.LineRef{SKU: sku}, Quantity: 1})
}

func (c *customer) add(b *deviceCart) {
	p, add := c.newProduct(b)
	merged := b.merged
	p.unconfirmed = c.world.retryUntilFinal("add", add) != ""
	if merged && !p.unconfirmed {
		c.world.count["late writes"]++
	}
}

// remove picks a random line that the device has seen, and removes it if its add was acknowledged.
func (c *customer) remove(b *deviceCart) {
	if b.seen == nil || len(b.seen.Lines) == 0 {
		return
	}
	l := b.seen.Lines[c.world.rand.IntN(len(b.seen.Lines))]
	if p := c.products[l.Key]; b.seen.Quantity(l) > 0 && !p.unconfirmed && !p.removed {
		p.unconfirmed = true
		p.removed = c.world.retryUntilFinal("remove "+l.Key, b.write("", rules.Remove{Line: rules.LineRef{SKU: l.Key}})) == ""
		p.unconfirmed = !p.removed
	}
}

func (c *customer) createGuestCart() {
	c.world.retryUntilFinal("create", func(ctx context.Context, s *cart.Service) error {
		id, token, _, err := s.Create(ctx, cart.Access{}, "EUR", nil, store.Default)
		if err == nil {
			c.guests = append(c.guests, &deviceCart{id: id, access: cart.Access{Token: &token}})
		}
		return err
	})
}

func (c *customer) logIn(guest *deviceCart) {
	guest.login = true
	var into rules.ID
	if c.world.retryUntilFinal("merge "+guest.id.String(), func(ctx context.Context, s *cart.Service) error {
		result, err := s.Merge(ctx, cart.MergeRequest{Customer: c.name, Guest: guest.id, Token: guest.access.Token})
		into = result.Cart
		return err
	}) == "" && into == c.customerCart().id {
		guest.merged = true
		c.world.count["merges"]++
	}
}

// shop simulates one of the customer's devices until shopping ends.
func (c *customer) shop() {
	w, customerCart := c.world, c.customerCart()
	for ; w.shopping && !w.failed(); w.sleep(time.Duration(w.rand.Int64N(int64(w.plan.pause))), w.closing) {
		if len(c.guests) == 0 || w.rand.IntN(8) == 0 {
			c.createGuestCart()
			continue
		}
		guest := c.guests[max(0, len(c.guests)-1-w.rand.IntN(3))]
		b := []*deviceCart{guest, guest, customerCart}[w.rand.IntN(3)]
		switch n := w.rand.IntN(10); {
		case n < 5:
			c.add(b)
		case n < 8:
			c.remove(b)
		default:
			c.logIn(guest)
		}
	}
}

func (c *customer) erase() {
	c.erased = c.world.retryUntilFinal("erase "+c.name, func(ctx context.Context, s *cart.Service) error {
		_, err := s.EraseCustomer(ctx, c.name, store.Default)
		return err
	}) == ""
	c.world.count["erasures"]++
}

// checkCart reads the customer's cart at n and compares it with the expected contents. If problem is not empty, checker
// names the violated invariant.
func (c *customer) checkCart(n *node) (checker, problem string) {
	customerCart := c.customerCart()
	err := c.world.runRequest(n, func(ctx context.Context, s *cart.Service) (err error) {
		customerCart.seen, err = s.Read(ctx, customerCart.id, customerCart.access, nil)
		return err
	})
	switch {
	case c.erased && reasonOf(err) != rules.CustomerErased:
		return "resurfaced", fmt.Sprint("the customer is not erased: ", err)
	case c.erased:
		return "resurfaced", c.unerasedIn(n.store.database)
	case err != nil:
		return "liveness", err.Error()
	}
	for _, sku := range slices.Sorted(maps.Keys(c.products)) {
		p, units := c.products[sku], int64(0)
		if l := customerCart.seen.Line(sku); l != nil {
			units = customerCart.seen.Quantity(l)
		}
		switch came := p.in.merged || p.in.id == customerCart.id; {
		case units > 1:
			return "counted-twice", sku
		case p.unconfirmed, p.in.login && !came:
		case units == 1 && (p.removed || !came):
			return "resurfaced", sku + " is present but should not be"
		case units == 0 && came && !p.removed:
			return "lost-write", sku + " is missing"
		}
	}
	return "", ""
}

// unerasedIn describes a merged guest cart of the erased customer that the shared database d still has, or returns "".
// It reads the database directly, because asking a process could itself trigger the erasure.
func (c *customer) unerasedIn(d *database) string {
	for _, guest := range c.guests {
		state := d.last(guest.id).state
		remains := guest.merged && state != nil && !state.Erased && c.world.plan.shared
		switch {
		case !remains:
		case c.ownsAfterReturn(d, guest.id, state):
			c.world.count["guest carts of returned customers"]++
		default:
			return fmt.Sprintf("%s still has the erased customer's guest cart %v", d.name, guest.id)
		}
	}
	return ""
}

// ownsAfterReturn reports whether a guest cart belongs to the cart that the customer got after the erasure. During a
// partition, one guest cart can be merged into both the erased cart and the new one, and the later merge wins.
func (c *customer) ownsAfterReturn(d *database, guest rules.ID, state *rules.State) bool {
	newCart := customerKey.CartID(c.name, "EUR", 1)
	into, _ := rules.MergedInto(state)
	target := d.last(newCart).state
	return into == newCart && target != nil && slices.Contains(rules.Guests(target, time.Time{}), guest)
}
