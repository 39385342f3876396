//go:build e2e

package browser

import (
	"os/exec"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// TestPrices checks that the page formats every supported currency with the same number of decimals as the server.
func TestPrices(t *testing.T) {
	testutil.Tool(t, "node")
	readSources(t)
	const amount = "1234567"
	var currencies, want []string
	for i := range rune(26 * 26 * 26) {
		code := string([]rune{'A' + i/26/26, 'A' + i/26%26, 'A' + i%26})
		if digits, ok := rules.Decimals(code); ok {
			point := len(amount) - digits
			currencies = append(currencies, code)
			want = append(want, strings.TrimSuffix(amount[:point]+"."+amount[point:], "."))
		}
	}
	const script = `import { money } from '../../web/static/lib/format.js';
		for (const code of process.argv.slice(1)) console.log(money(` + amount + `, code).match(/\d[\d.,]*/)[0].replaceAll(',', ''));`
	out, err := exec.CommandContext(t.Context(), "node", append([]string{"--input-type=module", "--eval", script}, currencies...)...).CombinedOutput()
	shown := strings.Fields(string(out))
	if err != nil || len(shown) == 0 || len(shown) != len(want) {
		t.Fatalf("node: %v\n%s", err, out)
	}
	for i, code := range currencies {
		if shown[i] != want[i] {
			t.Errorf("%s minor units of %s are shown as %s, want %s", amount, code, shown[i], want[i])
		}
	}
}
