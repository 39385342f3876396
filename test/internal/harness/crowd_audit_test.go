package harness

import (
	"fmt"
	"strings"
	"testing"
)

func TestCompareLines(t *testing.T) {
	sent := map[string]bool{"ACKNOWLEDGED": true, "FAILED": false}
	for _, c := range []struct {
		cart Quantities
		want string // a part of the error's text
	}{
		{Quantities{"ACKNOWLEDGED": 1}, "<nil>"},
		{Quantities{"ACKNOWLEDGED": 1, "FAILED": 1}, "<nil>"},
		{Quantities{"FAILED": 1}, "ACKNOWLEDGED is lost"},
		{Quantities{"ACKNOWLEDGED": 2}, "ACKNOWLEDGED is doubled"},
		{Quantities{"ACKNOWLEDGED": 1, "FAILED": 2}, "FAILED is doubled"},
		{Quantities{"ACKNOWLEDGED": 1, "ERASED": 1}, "ERASED was erased"},
	} {
		if got := fmt.Sprint(compareLines(sent, c.cart)); !strings.Contains(got, c.want) {
			t.Errorf("cart %v: got %q, want %q", c.cart, got, c.want)
		}
	}
}
