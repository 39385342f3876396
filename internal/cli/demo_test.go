package cli

import (
	"bytes"
	"net"
	"strings"
	"testing"
)

func TestDemoRejectsInvalidFlags(t *testing.T) {
	for _, test := range []struct{ args, wantText string }{
		{"--regions 0", "--regions is 0; it must be 1 to 6"},
		{"--regions 7", "--regions is 7"},
		{"--regions eu,mars", `"mars"`},
		{"--regions eu,eu", "--regions has eu twice"},
		{"--regions=", "--regions"},
		{"--nodes-per-region 0", "--nodes-per-region is 0; it must be 1 to 5"},
		{"--nodes-per-region 1 --regions us", "two nodes"},
		{"--latency -1s", "--latency is -1s"},
		{"--latency 2s", "--latency is 2s; it must be 0 to 1s"},
		{"--loss 1", "--loss is 1; it must be 0 to 0.5"},
		{"--loss NaN", "--loss is NaN"},
		{"--port 65536", "--port is 65536"},
		{"--data-dir=", "--data-dir must not be empty"},
		{"--data-dir d --database-url postgres://127.0.0.1:1/shop", "--data-dir and --database-url contradict each other"},
		{"--database-url=", "--database-url is not a URL"},
		{"--database-url postgres://127.0.0.1:1,127.0.0.1:2/shop", "several servers"},
		{"--rate 7", "unknown flag"},
		{"now", "unknown command"},
	} {
		var out bytes.Buffer
		code := Run(t.Context(), append([]string{"demo"}, strings.Fields(test.args)...), nil, &out, &out)
		if output := out.String(); code != 2 || !strings.Contains(output, test.wantText) || strings.Count(output, "\n") != 1 {
			t.Errorf("%s: exit code %d: %s", test.args, code, output)
		}
	}

	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	var out bytes.Buffer
	if code := Run(t.Context(), []string{"demo", "--port", port}, nil, &out, &out); code != 1 || !strings.Contains(out.String(), "--port 0") {
		t.Errorf("port in use: got exit code %d and %s, want 1 and a hint at --port 0", code, &out)
	}
}
