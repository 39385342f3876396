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

// composeFile holds the fields of a Compose file that the tests check.
type composeFile struct {
	Services map[string]composeService
	Configs  map[string]struct{ Content string }
}

type composeService struct {
	Image            string
	Command, Volumes []string
	Environment      map[string]string
	Grace            time.Duration `yaml:"stop_grace_period"`
}

// readCompose parses deploy/compose.yaml with the variables of a .env file.
func readCompose(t *testing.T, dotEnv map[string]string) (compose composeFile) {
	t.Helper()
	text := os.Expand(testutil.ReadFile(t, "deploy", "compose.yaml"), func(reference string) string {
		name, ifUnset, _ := strings.Cut(reference, ":")
		if dotEnv[name] == "" && ifUnset != "-" {
			t.Fatalf("compose.yaml requires %s", name)
		}
		return dotEnv[name]
	})
	harness.NoError(t, yaml.Unmarshal([]byte(text), &compose))
	return compose
}

func (s composeService) environ() (environ []string) {
	for variable, value := range s.Environment {
		environ = append(environ, variable+"="+value)
	}
	return environ
}

// TestCompose checks that cartd accepts each node's settings in deploy/compose.yaml, that Prometheus scrapes every
// node, and that all mounted files exist. Its .env has only the variables that every release has required.
func TestCompose(t *testing.T) {
	compose := readCompose(t, map[string]string{"IMAGE": "cartd", "CLUSTER_KEY": strings.TrimSpace(harness.Keygen(t)), "POSTGRES_PASSWORD": "secret"})
	nodes := 0
	for name, s := range compose.Services {
		for _, volume := range s.Volumes {
			if source, _, _ := strings.Cut(volume, ":"); strings.HasPrefix(source, "./") && source != "./shop" { // the user creates shop
				testutil.ReadFile(t, "deploy", source)
			}
		}
		if s.Image != "cartd" {
			continue
		}
		nodes++
		if len(s.Command) == 0 || s.Command[0] != "serve" {
			t.Fatalf("%s: got command %q, want serve", name, s.Command)
		}
		c := accepted(t, s.Command[1:], s.environ())
		if region := s.Environment["CARTD_REGION"]; region != "local" {
			t.Errorf("%s: got CARTD_REGION %q, want local, which running regions have", name, region)
		}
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

// accepted fails the test unless "cartd check --offline" accepts args and environ. It returns the parsed configuration.
func accepted(t *testing.T, args, environ []string) node.Config {
	t.Helper()
	var out strings.Builder
	if code := cli.Run(t.Context(), append([]string{"check", "--offline"}, args...), environ, &out, &out); code != 0 {
		t.Fatalf("cartd check %s: exit code %d: %s", args, code, &out)
	}
	c, err := cli.ParseServeFlags(args, environ)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
