package cli

import (
	"bytes"
	"strings"
	"testing"
)

func TestLegacyPricingIsRefused(t *testing.T) {
	for _, command := range []string{"serve", "check"} {
		for _, test := range []struct{ args, environ []string }{
			{args: []string{"--legacy-pricing"}},
			{args: []string{"--legacy-pricing=true"}},
			{environ: []string{"CARTD_LEGACY_PRICING=true"}},
			{environ: []string{"CARTD_LEGACY_PRICING=1"}},
		} {
			// The invalid limit is reported later, and keeps a node from starting if the flag is accepted.
			args := append([]string{command, "--data-dir", t.TempDir(), "--max-lines", "0"}, test.args...)

			var out bytes.Buffer
			code := Run(t.Context(), args, test.environ, &out, &out)
			if code != 2 || !strings.Contains(out.String(), "adjustable") {
				t.Errorf("%s %+v: got exit code %d and %q, want 2 and the remedy", command, test, code, &out)
			}
		}
	}
}

func TestLegacyPricingMayBeFalse(t *testing.T) {
	for _, test := range []struct{ args, environ []string }{
		{args: []string{"--legacy-pricing=false"}},
		{environ: []string{"CARTD_LEGACY_PRICING=false"}},
		{args: []string{"--legacy-pricing=false"}, environ: []string{"CARTD_LEGACY_PRICING=true"}},
	} {
		if _, err := ParseServeFlags(test.args, test.environ); err != nil {
			t.Errorf("%+v: %v", test, err)
		}
	}
}
