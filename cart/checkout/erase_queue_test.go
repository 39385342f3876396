package checkout

import (
	"testing"

	"cartd/cart"
)

func TestErasuresAreBounded(t *testing.T) {
	e := erasures{ids: make([]cart.ID, maxErasures)}
	if e.add(cart.ID{1}) {
		t.Error("a full queue takes more")
	}
	if e.drop(1); !e.add(cart.ID{1}) {
		t.Error("an erasure that was told makes no room")
	}
}
