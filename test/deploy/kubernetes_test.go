package deploy

import (
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/cli"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

var manifests = filepath.Join("deploy", "kubernetes", "cartd.yaml")

// TestManifests checks that the manifests match cartd's flags, ports, shutdown time and memory needs, and that nodes
// can discover each other before they are ready.
func TestManifests(t *testing.T) {
	all := parseManifests(t, testutil.ReadFile(t, manifests))
	set := all["StatefulSet cartd"].Spec
	pod := set.Template.Spec
	if len(pod.Containers) != 1 {
		t.Fatalf("got %d containers, want 1", len(pod.Containers))
	}
	cartd := pod.Containers[0]
	args := strings.NewReplacer("$(POD_IP)", "10.0.0.7", "/etc/cartd/cluster.keys", harness.NewKey(t)).Replace(strings.Join(cartd.Args, "\n"))
	c := harness.ServeConfig(t, strings.Split(args, "\n")...)

	nodes := all["Service "+set.ServiceName].Spec
	if host, _, _ := net.SplitHostPort(strings.Join(c.Cluster.Join, ",")); host != set.ServiceName || nodes.ClusterIP != "None" {
		t.Errorf("nodes join %s, which is not the headless Service %q", c.Cluster.Join, set.ServiceName)
	}
	if set.PodManagementPolicy != "Parallel" || !nodes.PublishNotReady {
		t.Error("want podManagementPolicy Parallel and publishNotReadyAddresses, or nodes cannot find each other before they are ready")
	}
	for _, service := range []string{"Service cartd", "Service " + set.ServiceName} {
		if !reflect.DeepEqual(all[service].Spec.Selector, set.Template.Metadata.Labels) {
			t.Errorf("the %s does not select the pods", service)
		}
	}
	if links := pod.ServiceLinks; links == nil || *links {
		t.Error("want enableServiceLinks: false, or pods get CARTD_ variables that are not settings")
	}
	if minGrace := c.Cluster.DrainTime + c.Cluster.FlushTime + 50*time.Second; time.Duration(pod.Grace)*time.Second < minGrace {
		t.Errorf("got a grace period of %d s, want at least %v", pod.Grace, minGrace)
	}
	ports := make(map[string]bool)
	for _, p := range cartd.Ports {
		ports[fmt.Sprint(":", p.Number)] = true
	}
	if got, want := slices.Sorted(maps.Keys(ports)), []string{c.Cluster.GossipListen, c.Cluster.LinkListen, c.Listen, c.AdminListen}; !slices.Equal(got, want) {
		t.Errorf("got container ports %s, want cartd's listen ports %s", got, want)
	}

	given := make(map[string]string)
	for _, e := range cartd.Env {
		given[e.Name] = e.Value
		// Values that come from secrets are empty here, so only the name is checked.
		if _, err := cli.ParseServeFlags(nil, []string{e.Name + "="}); err != nil && strings.Contains(err.Error(), "unknown "+e.Name) {
			t.Errorf("%s is not a cartd setting", e.Name)
		}
		if e.Name == "CARTD_DATABASE_URL" && e.Value != "" {
			t.Errorf("%s has a literal value; it contains a password, so it must come from a Secret", e.Name)
		}
	}
	if given["CARTD_REGION"] != c.Cluster.Region {
		t.Errorf("got CARTD_REGION %q, want the default %q, which running regions have", given["CARTD_REGION"], c.Cluster.Region)
	}
	if limit := harness.ServeConfig(t, "--memory", cartd.Resources.Limits.Memory+"B").Memory; limit < 3*c.Memory {
		t.Errorf("got a memory limit of %d, want three times --memory, which is %d", limit, c.Memory)
	}
}
