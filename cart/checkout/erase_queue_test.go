package checkout

import (
	"testing"

	"cartd/cart/rules"
)

func TestErasuresAreBounded(t *testing.T) {
	e := erasures{ids: make([]rules.ID, maxErasures)}
	if e.add(rules.ID{1}) {
		t.Error("a full queue accepted another erasure")
	}
	e.drop(1)
	if !e.add(rules.ID{1}) {
		t.Error("dropping an erasure freed no capacity")
	}
}
