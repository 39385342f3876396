package cart

import (
	"bytes"
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
	"cartd/crdt"
)

func TestUnusedCartsBecomeIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		isCartIdle := func(c *client) bool { return isIdle(s, c.id) }
		idle, used, erased := create(t, s), create(t, s), create(t, s)
		idle.keyed("k", rules.Add{Line: bySKU("A", rules.Pair{Name: "size", Value: "M"}), Quantity: 2, Details: rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}, Title: new("t")}}, rules.PutCode{Code: "X"})
		if _, err := s.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); err != nil {
			t.Fatal(err)
		}
		before := idle.read()
		memory := s.Stats().Memory
		for range 2 * idleTicks {
			synctest.Sleep(tick)
			used.read()
		}
		if !isCartIdle(idle) || !isCartIdle(erased) || isCartIdle(used) {
			t.Fatalf("got idle = %v for the unused cart, %v for the erased one and %v for the used one; want true, true, false", isCartIdle(idle), isCartIdle(erased), isCartIdle(used))
		}
		if got := s.Stats().Memory; got >= memory {
			t.Errorf("memory went from %d to %d bytes, want idle carts to use less", memory, got)
		}
		checkMemory(t, s)

		after := idle.read()
		if isCartIdle(idle) || !bytes.Equal(crdt.AppendState(nil, before), crdt.AppendState(nil, after)) || linesOf(after) != linesOf(before) {
			t.Error("the cart did not wake with the state that it had")
		}
		if got := s.Stats().Memory; got >= memory {
			t.Errorf("memory is %d bytes after waking one cart, want less than at the start", got)
		}
		checkMemory(t, s)
		wantReplayed(t, idle.keyed("k", rules.Add{Line: bySKU("A", rules.Pair{Name: "size", Value: "M"}), Quantity: 2, Details: rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}, Title: new("t")}}, rules.PutCode{Code: "X"}), true)
		if n := len(idle.do(addN("A", 1)).State.VV); n != 1 {
			t.Errorf("got %d entries in the version vector, want 1: an idle cart keeps its replica id", n)
		}
		if _, err := s.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); !isNotFound(err) {
			t.Error(err)
		}
		if db.loadsOf(idle.id) != 0 {
			t.Error("an idle cart was loaded from the store")
		}
	})
}

func TestDirtyCartsStayAwake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c := create(t, s)
		_, release := db.blockCommits()
		defer release()
		pending := c.begin("", addN("A", 1))
		synctest.Sleep(3 * idleTicks * tick)
		if isIdle(s, c.id) {
			t.Error("a dirty cart is idle")
		}
		release()
		wantResponse(t, pending, "A=1")
		synctest.Sleep(3 * idleTicks * tick)
		if !isIdle(s, c.id) {
			t.Error("a clean cart is not idle")
		}
		c.want("A=1")
	})
}

// Carts can exceed the budget by growing or waking, which triggers no eviction. The janitor then evicts.
func TestTheJanitorKeepsTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{Memory: 20_000})
		var clients []*client
		for range 5 {
			clients = append(clients, create(t, s))
		}
		for _, c := range clients {
			c.do(rules.Add{Line: bySKU("A"), Quantity: 1, Details: rules.Details{ImageURL: new("https://x.test/" + string(bytes.Repeat([]byte("x"), 2000)))}})
			var commands []rules.Command
			for range 100 {
				commands = append(commands, addN("A", 1))
			}
			c.do(commands...)
		}
		if s.Stats().Memory <= 20_000 || s.Stats().Evicted > 0 {
			t.Fatalf("%+v", s.Stats())
		}
		synctest.Sleep(2 * tick)
		if s.Stats().Memory > 20_000 {
			t.Fatalf("%+v", s.Stats())
		}
		checkMemory(t, s)
	})
}
