package checkout

import (
	"testing"

	"cartd/cart"
)

func TestErasuresAreBounded(t *testing.T) {
	e := erasures{ids: make([]cart.ID, maxErasures)}
	if e.add(cart.ID{1}) {
		t.Error("a full queue accepted another erasure")
	}
	if e.drop(1); !e.add(cart.ID{1}) {
		t.Error("dropping an erasure freed no capacity")
	}
}
