package cart

import (
	"fmt"
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/slots"
)

func TestACartThatIsNotDurableIsNotFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		_, release := db.blockCommits()
		defer release()
		created := make(chan rules.ID)
		go func() {
			id, _, _, err := s.Create(t.Context(), Access{}, "EUR", nil, store.Default)
			if err != nil {
				t.Error(err)
			}
			created <- id
		}()
		synctest.Wait()
		pending := s.table.Inspect().Awake()[0]
		if _, err := s.Read(t.Context(), pending, Access{Trusted: true}, nil); !isNotFound(err) {
			t.Error(err)
		}
		release()
		if _, err := s.Read(t.Context(), <-created, Access{Trusted: true}, nil); err != nil {
			t.Error(err)
		}
	})
}

// Create accepts as many lines as the limit allows, even if that exceeds the size of a batch.
func TestCreateLines(t *testing.T) {
	s := start(t, Options{Limits: rules.Limits{Lines: 300, Quantity: 9}})
	steps := make([]rules.Step, 301)
	for i := range steps {
		steps[i].Command = addN(fmt.Sprintf("SKU-%d", i), 1)
	}
	if _, _, _, err := s.Create(t.Context(), Access{}, "EUR", steps, store.Default); err == nil {
		t.Error("Create accepted 301 lines with a limit of 300")
	} else {
		wantReason(t, err, rules.TooManyLines)
	}
	_, _, r, err := s.Create(t.Context(), Access{}, "EUR", steps[:300], store.Default)
	if err != nil || len(viewOf(r.State).Lines) != 300 {
		t.Errorf("got %v and %d lines, want 300", err, len(viewOf(r.State).Lines))
	}
}

// A new cart's id is in a slot whose first owner is the creating node.
func TestNewCartIsInAHomeSlot(t *testing.T) {
	peers := newFakeReplicator()
	peers.setPeers(0)
	s := start(t, sharedOptions(newFakeStore(), peers))
	ids := make(map[rules.ID]bool)
	for _, home := range []int{0, 1, 15, 16, 2748, slots.Count - 1} {
		peers.home = home
		for range 20 {
			c := create(t, s)
			if slots.Of(c.id) != home || ids[c.id] {
				t.Fatalf("cart %x is in slot %d, want a new id in slot %d", c.id, slots.Of(c.id), home)
			}
			ids[c.id] = true
		}
	}
}
