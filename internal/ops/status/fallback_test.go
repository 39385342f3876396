package status

import "testing"

func TestTruncatedFileEndangersItsFallback(t *testing.T) {
	for want, fallback := range map[Level]*Fallback{OK: nil, AtRisk: {}} {
		got := Judge(&Document{Files: map[string]File{"products": {LastError: "too few products", GoodAtStart: true, Fallback: fallback}}})
		if len(got) != 1 || got[0].Level != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
