package cart

import (
	"fmt"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// The memory budget applies to the Service's estimates, so they must be within 25% of the real use.
func TestEstimatesOfMemory(t *testing.T) {
	testutil.SkipUnlessLong(t)
	each := func(n int, request func(i, k int) Request) func(i int) []Request {
		return func(i int) (requests []Request) {
			for k := range n {
				requests = append(requests, request(i, k))
			}
			return requests
		}
	}
	one := func(c rules.Command) Request { return Request{Steps: []rules.Step{{Command: c}}} }
	long := func(n, i int) *string { return new(strings.Repeat("x", n-8) + fmt.Sprintf("%08d", i)) }
	for _, tc := range []struct {
		name     string
		carts    int
		requests func(i int) []Request
	}{
		{"empty", 2000, each(0, nil)},
		{"five lines", 2000, func(i int) []Request { return []Request{{Steps: fiveLines(i)}} }},
		{"many adds", 500, each(100, func(int, int) Request { return one(addN("A", 1)) })},
		{"many keyed adds", 200, each(100, func(_, k int) Request {
			return Request{Key: fmt.Sprint(k), Steps: []rules.Step{{Command: addN("A", 1)}}}
		})},
		{"long details", 200, each(10, func(i, k int) Request {
			return one(rules.Add{Line: bySKU(fmt.Sprint(*long(100, i), k), rules.Pair{Name: "size", Value: "M"}), Quantity: 1, Details: rules.Details{ImageURL: new("https://x.test/" + *long(2000, i))}})
		})},
		{"metadata", 200, each(20, func(i, k int) Request {
			return one(rules.Update{Note: new(long(1000, i)), Metadata: rules.MetadataPatch{Edits: []rules.MetadataEdit{{Name: fmt.Sprint(*long(40, i), k), Value: long(200, k)}}}})
		})},
		{"metadata of a line", 200, each(20, func(i, k int) Request {
			return one(rules.Add{Line: bySKU("A"), Quantity: 1, Details: rules.Details{Metadata: rules.MetadataPatch{Edits: []rules.MetadataEdit{{Name: fmt.Sprint("k", k), Value: long(100, i)}}}}})
		})},
		{"codes", 200, each(40, func(i, k int) Request { return one(rules.PutCode{Code: fmt.Sprint(*long(40, i), k)}) })},
	} {
		t.Run(tc.name, func(t *testing.T) {
			written, idle, woken := measureCarts(t, tc.carts, tc.requests)
			for name, m := range map[string]measured{"written": written, "idle": idle, "woken": woken} {
				ratio := m.estimate / m.real
				t.Logf("%-8s %6.0f B, estimate %6.0f B, %.2f", name, m.real, m.estimate, ratio)
				if ratio < 0.75 || ratio > 1.25 {
					t.Errorf("%s: the estimate is %.2f times the measurement", name, ratio)
				}
			}
		})
	}
}
