package quote

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"cartd/cart/rules"
)

func TestResponseCheck(t *testing.T) {
	line := rules.LineID{1}
	v := &rules.View{Subtotal: 1000, Lines: []rules.LineView{{ID: line, HasPrice: true}}}
	adjust := func(a ...Adjustment) Response { return Response{Adjustments: a} }
	ship := func(o ...ShippingOption) Response { return Response{ShippingOptions: o} }
	say := func(m Message) Response { return Response{Messages: []Message{m}} }
	for _, test := range []struct {
		response Response
		pointer  string // of the fault; empty if the response is valid
	}{
		{Response{}, ""},
		{adjust(Adjustment{Type: Discount, Amount: -1000, Line: line}, Adjustment{Type: Discount, Amount: -5, Included: true}), ""},
		{adjust(Adjustment{Type: Discount, Amount: -1001}), ""}, // the quote gets a message
		{adjust(Adjustment{Type: Discount, Amount: -9000}, Adjustment{Type: Tax, Amount: -1520}), ""},
		{adjust(Adjustment{Type: Fee, Amount: -1001}, Adjustment{Type: Discount, Amount: -5, Included: true}), "/adjustments"},
		{adjust(Adjustment{Type: Discount, Amount: -5}, Adjustment{Type: Discount, Amount: 6}), "/adjustments/1/amount"},
		{adjust(Adjustment{Type: Discount}, Adjustment{Type: Discount, Amount: 5, Included: true}), ""},
		{adjust(Adjustment{Type: Fee, Amount: MaxAmount}), "/adjustments"},
		{adjust(slices.Repeat([]Adjustment{{Type: Fee, Amount: MaxAmount}}, 2048)...), "/adjustments"}, // would wrap around to about 0
		{adjust(slices.Repeat([]Adjustment{{Type: Fee}}, MaxAdjustments+1)...), "/adjustments"},
		{adjust(Adjustment{Type: Tax, Amount: MaxAmount + 1, Included: true}), "/adjustments/0/amount"},
		{adjust(Adjustment{Type: Fee}, Adjustment{Type: "tip"}), "/adjustments/1/type"},
		{adjust(Adjustment{Type: Fee, Line: rules.LineID{2}}), "/adjustments/0/line_item_id"},
		{adjust(Adjustment{Type: Fee, Label: "a\nb"}), "/adjustments/0/label"},
		{adjust(Adjustment{Type: Fee, DiscountCode: strings.Repeat("x", rules.MaxCode+1)}), "/adjustments/0/discount_code"},
		{ship(ShippingOption{}), "/shipping_options/0/id"},
		{ship(ShippingOption{ID: "a "}), "/shipping_options/0/id"},
		{ship(ShippingOption{ID: "a"}, ShippingOption{ID: "a"}), "/shipping_options/1/id"},
		{ship(ShippingOption{ID: "a", Amount: -1}), "/shipping_options/0/amount"},
		{say(Message{Code: "x", Severity: Warning, Detail: "two\nlines", Line: line}), ""},
		{say(Message{Severity: Info}), "/messages/0/code"},
		{say(Message{Code: "x", Severity: "ERROR"}), "/messages/0/severity"},
		{say(Message{Code: "x", Severity: Info, Detail: "\xff"}), "/messages/0/detail"},
		{say(Message{Code: "x", Severity: Info, Line: rules.LineID{2}}), "/messages/0/line_item_id"},
		{Response{PrivateMetadata: []rules.Pair{{Name: "k", Value: strings.Repeat("x", rules.MaxMetadataValue+1)}}}, "/private_metadata/k"},
	} {
		err, pointer := test.response.Check(v), ""
		if e, ok := errors.AsType[*rules.Error](err); ok {
			pointer = e.Pointer
		}
		if pointer != test.pointer || (err == nil) != (test.pointer == "") {
			t.Errorf("got %v at %q, want a fault at %q", err, pointer, test.pointer)
		}
	}
}
