package cli

import (
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
)

func TestCheckWarnsAboutIgnoredLimits(t *testing.T) {
	const warning = `warning: the products file has stock or limits that are ignored, under "stock"`
	file := filetest.New(t, "sku,title,price,currency,stock\nPRINT,Print,90.00,EUR,1\n")
	for flag, warns := range map[string]bool{"--products-stock=false": true, "--products-stock": false} {
		var stdout, stderr strings.Builder
		code := Run(t.Context(), []string{"check", "--products", file, flag}, nil, &stdout, &stderr)
		if code != 0 || stdout.String() != "ok\n" || strings.Contains(stderr.String(), warning) != warns {
			t.Errorf("%s: got exit code %d, the output %q and the errors %q", flag, code, &stdout, &stderr)
		}
	}
}
