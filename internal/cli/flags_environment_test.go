package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"cartd/internal/base/program"
)

// TestKubernetesServiceVariablesAreIgnored checks that no command fails on the variables that Kubernetes sets for
// Services whose names start with cartd.
func TestKubernetesServiceVariablesAreIgnored(t *testing.T) {
	var environ []string
	for _, service := range []string{"CARTD", "CARTD_ADMIN", "CARTD_LISTEN", "CARTD_2", "CARTD_SERVICE", "CARTD_PORT"} {
		for _, variable := range []string{
			"SERVICE_HOST=10.96.0.11", "SERVICE_PORT=8080", "SERVICE_PORT_HTTP=8080", "SERVICE_PORT_GRPC_WEB=8082", "PORT=tcp://10.96.0.11:8080",
			"PORT_8080_TCP=tcp://10.96.0.11:8080", "PORT_8080_TCP_PROTO=tcp", "PORT_8080_TCP_PORT=8080", "PORT_8080_TCP_ADDR=10.96.0.11",
			"PORT_7946_UDP=udp://[fd00:10::b]:7946", "PORT_7946_UDP_PROTO=udp", "PORT_7946_UDP_PORT=7946", "PORT_7946_UDP_ADDR=fd00:10::b",
		} {
			environ = append(environ, service+"_"+variable)
		}
	}
	for _, test := range []struct {
		args     string
		wantText string // output that can only appear after the environment was accepted
	}{
		{"serve --max-lines 0", "--max-lines is 0"},
		{"healthcheck --timeout 0s", "--timeout is 0s"},
		{"status --admin x", `--admin is "x"`},
		{"members --admin x", `--admin is "x"`},
		{"keys status --admin x", `--admin is "x"`},
		{"migrate", "--database-url"},
		{"backup --data-dir ./none ./none/backup", "none"},
		{"restore --data-dir ./none ./none/backup", "none"},
	} {
		var out bytes.Buffer
		Run(t.Context(), strings.Fields(test.args), environ, &out, &out)
		if output := out.String(); !strings.Contains(output, test.wantText) || strings.Contains(output, "CARTD_") {
			t.Errorf("%s: %s", test.args, output)
		}
	}
}

// TestListedVariablesAreRead checks that a command reads the environment if docs/configuration.md lists variables for
// it.
func TestListedVariablesAreRead(t *testing.T) {
	var root program.Outline
	_, text, _ := cartd(t, "__outline")
	if err := json.Unmarshal([]byte(text), &root); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that a command that ignores the variable still returns
	var check func(parents []string, commands []program.Outline)
	check = func(parents []string, commands []program.Outline) {
		for _, c := range commands {
			if c.Use == "completion" { // listed without variables
				continue
			}
			args := slices.Concat(parents, strings.Fields(strings.Replace(c.Use, " ID", " VfJ5qRGqkUeRDJYwGD4cRw", 1)))
			check(args[:len(parents)+1], c.Commands) // a subcommand takes none of its parent's arguments
			if !slices.ContainsFunc(c.Flags, func(f program.Flag) bool { return f.Variable != "" }) {
				continue
			}
			var out bytes.Buffer
			Run(ctx, args, []string{"CARTD_NONSENSE=1"}, &out, &out)
			if !strings.Contains(out.String(), "unknown CARTD_NONSENSE") {
				t.Errorf("%s ignores the environment: %s", args, &out)
			}
		}
	}
	check(nil, root.Commands)
}
