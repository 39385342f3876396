package deploy

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"cartd/internal/cli"
	"cartd/internal/node"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// TestCompose checks that cartd accepts each node's settings in deploy/compose.yaml, that Prometheus scrapes every
// node, and that all mounted files exist.
func TestCompose(t *testing.T) {
	dotEnv := map[string]string{"IMAGE": "cartd", "CLUSTER_KEY": strings.TrimSpace(harness.Keygen(t)), "POSTGRES_PASSWORD": "secret"}
	text := os.Expand(testutil.ReadFile(t, "deploy", "compose.yaml"), func(reference string) string {
		name, _, _ := strings.Cut(reference, ":")
		return dotEnv[name]
	})
	var compose struct {
		Services map[string]struct {
			Image            string
			Command, Volumes []string
			Environment      map[string]string
			Grace            time.Duration `yaml:"stop_grace_period"`
		}
		Configs map[string]struct{ Content string }
	}
	if err := yaml.Unmarshal([]byte(text), &compose); err != nil {
		t.Fatal(err)
	}
	nodes := 0
	for name, s := range compose.Services {
		for _, volume := range s.Volumes {
			if source, _, _ := strings.Cut(volume, ":"); strings.HasPrefix(source, "./") {
				testutil.ReadFile(t, "deploy", source)
			}
		}
		if s.Image != "cartd" {
			continue
		}
		nodes++
		var environ []string
		for variable, value := range s.Environment {
			environ = append(environ, variable+"="+value)
		}
		if len(s.Command) == 0 || s.Command[0] != "serve" {
			t.Fatalf("%s: got command %q, want serve", name, s.Command)
		}
		c := accepted(t, s.Command[1:], environ)
		if c.Cluster.AdvertiseHost != name || !slices.Contains(c.Cluster.Join, name+c.Cluster.GossipListen) {
			t.Errorf("%s: got --advertise-host %s and --join %s, want both to include the service name", name, c.Cluster.AdvertiseHost, c.Cluster.Join)
		}
		if !strings.Contains(compose.Configs["prometheus"].Content, name+c.AdminListen) {
			t.Errorf("Prometheus does not scrape %s", name)
		}
		if !c.HasDataDir || !slices.Contains(s.Volumes, name+":"+c.DataDir) {
			t.Errorf("%s has no volume for unsaved writes", name)
		}
		if s.Grace < c.Cluster.LongestStop() {
			t.Errorf("%s has a stop_grace_period of %v, want at least %v", name, s.Grace, c.Cluster.LongestStop())
		}
	}
	if nodes != 3 {
		t.Errorf("got %d nodes, want 3", nodes)
	}
}

// accepted fails the test unless "cartd check" accepts args and environ. It returns the parsed configuration.
func accepted(t *testing.T, args, environ []string) node.Config {
	t.Helper()
	var out strings.Builder
	if code := cli.Run(t.Context(), append([]string{"check"}, args...), environ, &out, &out); code != 0 {
		t.Fatalf("cartd check %s: exit code %d: %s", args, code, &out)
	}
	c, err := cli.ParseServeFlags(args, environ)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
