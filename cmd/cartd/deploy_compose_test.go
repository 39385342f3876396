package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
)

// TestCompose: cartd takes what deploy/compose.yaml gives each node, and the other services find the nodes and their files.
func TestCompose(t *testing.T) {
	dotEnv := map[string]string{"IMAGE": "cartd", "CLUSTER_KEY": strings.TrimSpace(keygen(t)), "POSTGRES_PASSWORD": "secret"}
	text := os.Expand(readFile(t, "deploy", "compose.yaml"), func(reference string) string {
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
				readFile(t, "deploy", source)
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
			t.Fatalf("%s runs %q", name, s.Command)
		}
		c := checked(t, s.Command[1:], environ)
		if c.cluster.AdvertiseHost != name || !slices.Contains(c.cluster.Join, name+c.cluster.GossipListen) {
			t.Errorf("%s calls itself %s, and nodes join %s", name, c.cluster.AdvertiseHost, c.cluster.Join)
		}
		if !strings.Contains(compose.Configs["prometheus"].Content, name+c.adminListen) {
			t.Errorf("Prometheus does not scrape %s", name)
		}
		if !c.hasDataDir || !slices.Contains(s.Volumes, name+":"+c.dataDir) {
			t.Errorf("%s has no volume for unsaved writes", name)
		}
		if s.Grace < c.cluster.LongestStop() {
			t.Errorf("%s is killed after %v, and may need %v", name, s.Grace, c.cluster.LongestStop())
		}
	}
	if nodes != 3 {
		t.Errorf("%d nodes", nodes)
	}
}
