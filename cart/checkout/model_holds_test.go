package checkout_test

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"testing"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/hold"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// TestModelOfHolds explores every order of the requests of a few buyers who want the same key, on the production Service and
// the SQLite ledger. After each request, the response and the key's usage must be those of a model of the rule.
func TestModelOfHolds(t *testing.T) {
	testutil.SkipUnlessLong(t)
	buyers := testutil.Size(2, len(demands))
	ledger := must(sqlite.Open(t.Context(), t.TempDir(), sqlledger.Options{}))
	t.Cleanup(func() { must(0, ledger.Close()) })

	carts := newShop(t).eu.carts

	// A database cannot go back to an earlier state, so each run starts with a new key and repeats a path to that state.
	paths, untried := map[sale][]move{{}: nil}, map[sale][]move{{}: sale{}.moves(buyers)}
	moves := 0
	for todo := []sale{{}}; len(todo) > 0; {
		if len(untried[todo[0]]) == 0 {
			todo = todo[1:]
			continue
		}
		run := &saleRun{t: t, ledger: ledger, carts: carts, key: rand.Text()}
		for _, m := range paths[todo[0]] {
			run.do(m)
		}
		for before := run.model; len(untried[before]) > 0; before = run.model {
			m := untried[before][0]
			untried[before] = untried[before][1:]
			run.do(m)
			moves++
			if _, seen := paths[run.model]; !seen {
				paths[run.model] = append(slices.Clip(paths[before]), m)
				untried[run.model] = run.model.moves(buyers)
				todo = append(todo, run.model)
			}
		}
	}
	t.Logf("the rule holds for %d buyers in %d states and %d moves", buyers, len(paths), moves)
}

// demands are the buyers' holds. The last buyer's limit is higher, as if the shop had restocked.
var demands = [...]hold.Hold{{Quantity: 1, Limit: 2}, {Quantity: 2, Limit: 2}, {Quantity: 1, Limit: 3}}

// sale is a state of the model.
type sale [len(demands)]struct {
	state           checkout.State // empty until the checkout is opened
	started, failed int
}

type move struct {
	buyer int
	kind  string
}

func (s sale) moves(buyers int) (all []move) {
	const maxAttempts = 2
	for i, b := range s[:buyers] {
		possible := []struct {
			kind string
			ok   bool
		}{
			{"open", b.state == ""},
			{"pay", b.state != "" && b.failed < maxAttempts},
			{"fail", b.failed < b.started && b.state == checkout.Open},
			{"pay late", b.failed > 0 && b.state != checkout.Completed},
			{"complete", b.state != ""},
			{"cancel", b.state != ""},
		}
		for _, p := range possible {
			if p.ok {
				all = append(all, move{i, p.kind})
			}
		}
	}
	return all
}

func (s sale) usage() (u hold.Usage) {
	for i, b := range s {
		switch {
		case b.state == checkout.Completed:
			u.Sold += demands[i].Quantity
		case b.state == checkout.Open && b.failed < b.started:
			u.Pending += demands[i].Quantity
		}
	}
	return u
}

// apply makes a move, and returns the reason with which it must be rejected, if any.
func (s *sale) apply(m move) rules.Reason {
	b, usage := &s[m.buyer], s.usage()
	pending := b.failed < b.started
	fits := pending || usage.Sold+usage.Pending+demands[m.buyer].Quantity <= demands[m.buyer].Limit
	repeated := m.kind == "complete" && b.state == checkout.Completed || m.kind == "cancel" && b.state == checkout.Cancelled
	switch {
	case repeated:
	case b.state == checkout.Completed, b.state == checkout.Cancelled:
		return checkout.Closed
	case m.kind == "cancel":
		b.state = checkout.Cancelled
	case m.kind == "fail":
		b.failed++
	case m.kind == "open" && !fits:
		return checkout.Conflict
	case m.kind == "pay late" && !fits:
		b.state = checkout.Cancelled
		return checkout.Closed
	case !fits:
		return hold.Unavailable
	case m.kind == "open":
		b.state = checkout.Open
	case m.kind == "pay":
		b.started = b.failed + 1
	default:
		b.state = checkout.Completed
	}
	return ""
}

// saleRun makes moves both in the model and in a ledger.
type saleRun struct {
	t         *testing.T
	ledger    *sqlledger.Ledger
	carts     checkout.Carts
	key       string
	model     sale
	checkouts [len(demands)]checkout.ID
	trace     []move
}

func (r *saleRun) do(m move) {
	r.trace = append(r.trace, m)
	got, want := r.send(m), r.model.apply(m)
	usage := must(r.ledger.HoldUsage(r.t.Context(), hold.HashOf(r.key)))
	var violation string
	switch {
	case got == "" && want != "":
		violation = fmt.Sprintf("oversold: the request succeeded, want %s", want)
	case got != want:
		violation = fmt.Sprintf("refused: got %s, want %q", got, want)
	case usage != r.model.usage():
		violation = fmt.Sprintf("miscounted: got %+v, want %+v", usage, r.model.usage())
	default:
		return
	}
	r.t.Fatalf("%s, after %v", violation, r.trace)
}

func (r *saleRun) send(m move) rules.Reason {
	ctx, id, b := r.t.Context(), r.checkouts[m.buyer], r.model[m.buyer]
	carts := modelCarts{Carts: r.carts, replica: new(replica), clear: func(rules.Claim) {}}
	s := checkout.New(checkout.Options{Carts: carts, Ledger: r.ledger})
	switch m.kind {
	case "pay":
		c, _, err := s.StartPayment(ctx, id, backEnd)
		return reason(c, err)
	case "fail":
		return reason(s.FailPayment(ctx, id, backEnd, b.started))
	case "pay late":
		return reason(s.Complete(ctx, id, backEnd, "", b.failed))
	case "complete":
		return reason(s.Complete(ctx, id, backEnd, "", 0))
	case "cancel":
		return reason(s.Cancel(ctx, id, backEnd))
	}
	editor := place{}.editor(epoch)
	editor.Replica, editor.Catalogue = crdt.ReplicaID(mathrand.Uint64()), pricedAB
	carts.state = must(editor.Create(ctx, "EUR", rules.Token{}, []rules.Step{{Command: add("A", 1)}})).State
	cart, demand := rules.NewID(), demands[m.buyer]
	demand.Key = r.key
	opened, err := s.Open(ctx, checkout.OpenRequest{
		Cart: cart, Access: backEnd, Context: contextOf(viewOf(cart, carts.state)), Holds: []hold.Hold{demand},
	})
	if err == nil {
		r.checkouts[m.buyer] = opened.ID
	}
	return reason(opened, err)
}
