package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// retryAfter is how long a visitor waits before the only retry.
const retryAfter = time.Second

// visitor is a shopper in a scripted run. Each request must succeed within one retry, and each add has a SKU of its own, so the
// cart's contents are always known.
type visitor struct {
	world    *world
	name     string
	id       rules.ID // zero for a guest without a cart
	access   cart.Access
	context  *rules.Context // nil unless the visitor sends contexts
	echoes   bool
	skus     []string
	adds     int
	isErased bool // the guest's cart has been erased
}

func (w *world) newGuest(name string) *visitor {
	v := &visitor{world: w, name: name, echoes: w.rand.IntN(2) == 0}
	w.visitors = append(w.visitors, v)
	return v
}

func (w *world) newCustomer(name string) *visitor {
	v := w.newGuest(name)
	v.access.Customer = name
	return v
}

// call is a request to one Service.
type call = func(context.Context, *cart.Service) error

// send runs a request at a random node of r, and retries it once.
func (v *visitor) send(r *region, action string, do call) {
	w := v.world
	for attempt := 1; !w.failed(); attempt++ {
		n := r.anyNode()
		err := w.runRequest(n, do)
		w.trace("%s: %s at %s: %v", v.name, action, n.name(), err)
		switch {
		case err == nil:
			return
		case isDenial(err):
			w.fail("denied", "%s: %s at %s: %v", v.name, action, n.name(), err)
		case attempt == 2:
			w.fail("unavailable", "%s: %s at %s has failed twice: %v", v.name, action, n.name(), err)
		}
		w.sleep(retryAfter, nil)
	}
}

func (r *region) anyNode() *node {
	live := r.live()
	return live[live[0].world.rand.IntN(len(live))]
}

// add adds a new SKU to the visitor's cart in r, and creates the cart if necessary.
func (v *visitor) add(r *region) {
	v.adds++
	sku := fmt.Sprint("P", v.adds)
	v.skus = append(v.skus, sku)
	steps := []rules.Step{{Command: rules.Add{Line: rules.LineRef{SKU: sku}, Quantity: 1}}}
	v.send(r, "add "+sku, func(ctx context.Context, s *cart.Service) error {
		if err := v.locate(ctx, s); err != nil {
			return err
		}
		if v.id == (rules.ID{}) {
			return v.create(ctx, s, steps)
		}
		result, err := s.Execute(ctx, &cart.Request{Cart: v.id, Access: v.access, Context: v.context, Key: sku, Steps: steps})
		return v.accept(result.State, err)
	})
}

func (v *visitor) create(ctx context.Context, s *cart.Service, steps []rules.Step) error {
	id, token, result, err := s.Create(ctx, cart.Access{}, "EUR", steps, store.Default)
	if err == nil {
		v.id, v.access.Token = id, &token
	}
	return v.accept(result.State, err)
}

// locate finds the id of a customer's current cart. It does nothing for a guest.
func (v *visitor) locate(ctx context.Context, s *cart.Service) error {
	if v.access.Customer == "" {
		return nil
	}
	id, err := s.CustomerCart(ctx, v.name, "EUR")
	if err == nil {
		v.id = id
	}
	return err
}

// logIn turns a guest into a new customer.
func (v *visitor) logIn(r *region) {
	q := cart.MergeRequest{Customer: v.name, Guest: v.id, Token: v.access.Token, Context: v.context}
	v.send(r, "log in", func(ctx context.Context, s *cart.Service) error {
		result, err := s.Merge(ctx, q)
		if err == nil {
			v.id, v.access = result.Cart, cart.Access{Customer: v.name}
		}
		return v.accept(result.State, err)
	})
}

// erase erases the customer, or the guest's cart.
func (v *visitor) erase(r *region) {
	v.send(r, "erase", func(ctx context.Context, s *cart.Service) (err error) {
		if v.access.Customer != "" {
			_, err = s.EraseCustomer(ctx, v.name, store.Default)
		} else {
			_, err = s.Erase(ctx, &cart.Request{Cart: v.id, Access: cart.Access{Trusted: true}})
		}
		return err
	})
	v.skus, v.context = nil, nil
	v.isErased = v.access.Customer == ""
}

// check reads the visitor's cart in r without a context.
func (v *visitor) check(r *region) {
	v.send(r, "read", func(ctx context.Context, s *cart.Service) error {
		if err := v.locate(ctx, s); err != nil {
			return err
		}
		state, err := s.Read(ctx, v.id, v.access, nil)
		if v.isErased && err != nil { // a node that cannot read its database hides an erasure as it hides a missing cart
			return nil
		}
		return v.accept(state, err)
	})
}

var errIncomplete = errors.New("the cart lacks an acknowledged add")

// accept checks the cart in a response. An add may be missing while it is in flight, which the retry then allows for.
func (v *visitor) accept(state *crdt.State, err error) error {
	if err != nil {
		return err
	}
	w := v.world
	var shown []string
	for _, l := range state.Lines {
		switch units := state.Quantity(l); {
		case units > 1:
			w.fail("counted-twice", "%s has %d of %s", v.name, units, l.Key)
		case units == 1 && !slices.Contains(v.skus, l.Key):
			w.fail("resurfaced", "%s sees %s, which was erased", v.name, l.Key)
		case units == 1:
			shown = append(shown, l.Key)
		}
	}
	if len(shown) < len(v.skus) {
		return fmt.Errorf("%w: got %v, want %v", errIncomplete, shown, v.skus)
	}
	if v.echoes {
		v.context = rules.ContextOf(state.VV)
	}
	return nil
}
