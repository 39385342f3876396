package history

import (
	"fmt"
	"strings"
	"testing"
)

// Each case starts with 2 of A and 1 of B. An expected line gives the SKU, the quantities before and after, the
// last-save quantity in parentheses, and the reason.
func TestReceipt(t *testing.T) {
	const stays = "A 2 1 (3) Europe removed 2. The United States added 1 meanwhile, which Europe had not seen, so it stays."
	for _, c := range []struct{ script, want string }{
		{"eu-1 remove; us-1 add 1", stays},
		{"eu-1 remove; us-1 add 1; sync; ap-1 set 9", stays},
		{"us-1 add 1; us-1 add 1; eu-1 remove", "A 2 2 (0) The United States added 2, which Europe had not seen, so they stay. Europe removed 2 meanwhile."},
		{"eu-1 set 5; us-1 set 3", "A 2 3 (3) Europe set it to 5. The United States set it to 3 meanwhile. The 5 was replaced by the 3, which came later."},
		{"eu-1 set 5; us-1 add 1", "A 2 6 (3) Europe set it to 5. The United States added 1 meanwhile. Together, 5 + 1 = 6."},
		{
			"eu-1 add 1; eu-1 add B 1; us-1 add B 1",
			"B 1 3 (2) Europe added 1. The United States added 1 meanwhile. Together, 1 + 1 + 1 = 3.\nA 2 3 (2) Europe added 1.",
		},
		{
			"us-1 add 1; eu-1 decrement 1; us-1 to ap-1; ap-1 add 4",
			"A 2 6 (7) The United States added 1. Europe took off 1 meanwhile. Asia Pacific added 4 meanwhile. Together, 2 + 1 − 1 + 4 = 6.",
		},
		{
			"eu-1 decrement 1; us-1 remove; ap-1 add 1",
			"A 2 0 (3) Europe took off 1. The United States removed 2 meanwhile. " +
				"Asia Pacific added 1 meanwhile, which the United States had not seen, so that counts. Together, −1 + 1 = 0.",
		},
		{"eu-1 add 1 key=k; ap-1 add 1 key=k", "A 2 3 (3) Europe added 1. Asia Pacific added 1 meanwhile, a request that came twice and does not count twice."},
		{"eu-1 add 1; us-1 add 1; sync; eu-1 remove; ap-1 remove", "A 4 0 (0) Europe removed 4. Asia Pacific removed 4 meanwhile."},
		{"eu-1 add C 1; eu-1 remove C; us-1 add 1", "A 2 3 (3) The United States added 1."},
		{"eu-1 add 1; sync; us-1 add 1", ""},
		{"eu-1 add 1; eu-2 add 1", ""},
		{"eu-1 add 1; us-1 note", ""},
	} {
		w := newWorld(t)
		w.play("eu-1 create; eu-1 add 2; eu-1 add B 1; sync; " + c.script + "; sync")
		var lines []string
		if r := w.history().Receipt; r != nil {
			for _, l := range r.Lines {
				lines = append(lines, fmt.Sprintf("%s %d %d (%d) %s", l.SKU, l.Before, l.After, l.LastSave, l.Reason))
			}
		}
		if got := strings.Join(lines, "\n"); got != c.want {
			t.Errorf("%s:\n%s\nwant:\n%s", c.script, got, c.want)
		}
	}
}
