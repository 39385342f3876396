package rules

import (
	"bytes"
	"testing"

	"cartd/crdt"
)

func TestErasePartConverges(t *testing.T) {
	engraved := Add{Line: LineRef{SKU: "RING", Options: []Pair{{Name: "engraving", Value: "secret"}}}, Quantity: 1}
	kept, removed := LineRef{SKU: "MUG"}, LineRef{SKU: "CAP"}
	c := create(t, shop{}, Add{Line: kept, Quantity: 1, Details: Details{Title: new("Mug")}}, Add{Line: removed, Quantity: 1})
	c.do(Remove{Line: removed})
	c.do(engraved, Update{Email: new(new("secret@shop.example"))})
	before := c.state
	part := &State{
		Lines:     []*crdt.Line{before.Line(lineKey("RING", engraved.Line.Options))},
		Registers: crdt.Registers{*before.Registers.Find(registerEmail)},
	}
	elsewhere := clientOf(t, shop{}, before)
	elsewhere.do(Add{Line: LineRef{SKU: "TEE"}, Quantity: 1, Details: Details{Title: new("Tee")}})

	sent, err := crdt.DecodeDelta(crdt.AppendDelta(nil, c.editor().ErasePart(before, part)))
	if err != nil {
		t.Fatal(err)
	}
	after := applyDelta(before, sent)
	byDelta, byJoin := applyDelta(elsewhere.state, sent), crdt.Join(elsewhere.state, after)
	encoded := crdt.AppendState(nil, byJoin)
	if !bytes.Equal(crdt.AppendState(nil, byDelta), encoded) {
		t.Error("the delta and the state lead to different carts")
	}
	if bytes.Contains(encoded, []byte("secret")) {
		t.Error("the erased text remains")
	}
	for key, title := range map[string]string{"MUG": "Mug", "TEE": "Tee"} {
		if got, _ := byJoin.Line(key).Registers.Get(registerTitle); got != title || quantityOf(byJoin, key) != 1 {
			t.Errorf("the line %s has the title %q and %d units", key, got, quantityOf(byJoin, key))
		}
	}
	if byJoin.Line("CAP") == nil {
		t.Error("an older removed line was dropped too")
	}
}
