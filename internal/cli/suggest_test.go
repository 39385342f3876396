package cli

import (
	"bytes"
	"strings"
	"testing"
)

func TestSuggestions(t *testing.T) {
	for _, test := range []struct {
		args, variable string
		wantText       string
	}{
		{"serve", "CARTD_REGOIN=eu", "unknown CARTD_REGOIN; did you mean CARTD_REGION?"},
		{"status", "CARTD_DATABSE_URL=postgres://shop:secret@db/x", "unknown CARTD_DATABSE_URL; did you mean CARTD_DATABASE_URL?"},
		{"healthcheck", "CARTD_ADMNI=127.0.0.1:1", "unknown CARTD_ADMNI; did you mean CARTD_ADMIN?"},
		{"serve", "CARTD_NO_SUCH=1", "unknown CARTD_NO_SUCH"},
		{"serve", "CARTD_=", "unknown CARTD_"},
		// Kubernetes uses these names for a Service, but never with these values.
		{"serve", "CARTD_PORT=8080", "unknown CARTD_PORT"},
		{"serve", "CARTD_SERVICE_HOST=", "unknown CARTD_SERVICE_HOST"},
		{"serve --regoin eu", "", "unknown flag: --regoin; did you mean --region?"},
		{"serve --data_dir=x", "", "unknown flag: --data_dir; did you mean --data-dir?"},
		{"serve -listen=:80", "", "unknown shorthand flag: 'l' in -listen=:80; did you mean --listen?"},
		{"keys add --kye-file x y", "", "unknown flag: --kye-file; did you mean --key-file?"},
		{"serve --quiet", "", "unknown flag: --quiet; see cartd serve --help"},
		{"serve --port 80", "", "unknown flag: --port; did you mean --listen?"},
		{"--dev", "", "unknown flag: --dev; did you mean cartd serve --dev?"},
		{"start", "", `unknown command "start" for "cartd"; did you mean serve?`},
		{"start --dev", "", "unknown flag: --dev; did you mean cartd serve --dev?"},
		{"keys show", "", `unknown command "show" for "cartd keys"; see cartd keys --help`},
		{"sevre", "", `unknown command "sevre" for "cartd"; did you mean serve?`},
		{"keys lits", "", `unknown command "lits" for "cartd keys"; did you mean list?`},
		{"serve serve", "", `unknown command "serve" for "cartd serve"; see cartd serve --help`},
	} {
		var out bytes.Buffer
		code := Run(t.Context(), strings.Fields(test.args), []string{test.variable}, &out, &out)
		if output := out.String(); code != 2 || output != "cartd: "+test.wantText+"\n" {
			t.Errorf("%s %s: exit code %d: %s", test.variable, test.args, code, output)
		}
	}
}
