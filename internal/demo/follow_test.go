package demo

import (
	"slices"
	"strings"
	"testing"
)

func TestReadEvents(t *testing.T) {
	const stream = "retry: 1500\n\n" +
		"event: cart.snapshot\nid: A1\ndata: {\"note\":\"a: b\"}\n\n" +
		":\n\n" +
		"event: cart.updated\nid: A2\ndata: {}\n\n" +
		"event: cart.updated\nid: A3\nda" // truncated
	var got []string
	if err := readEvents(strings.NewReader(stream), func(e cartEvent) {
		got = append(got, e.Type+" "+e.Context+" "+string(e.Cart))
	}); err != nil {
		t.Error(err)
	}
	if want := []string{`cart.snapshot A1 {"note":"a: b"}`, "cart.updated A2 {}"}; !slices.Equal(got, want) {
		t.Errorf("read %q", got)
	}
}
