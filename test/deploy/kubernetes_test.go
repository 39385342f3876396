package deploy

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"cartd/internal/cli"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

var manifests = filepath.Join("deploy", "kubernetes", "cartd.yaml")

// manifest holds the fields of a Kubernetes object that the tests check.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		ServiceName         string `yaml:"serviceName"`
		PodManagementPolicy string `yaml:"podManagementPolicy"`
		ClusterIP           string `yaml:"clusterIP"`
		PublishNotReady     bool   `yaml:"publishNotReadyAddresses"`
		Selector            map[string]any
		Template            struct {
			Metadata struct{ Labels map[string]any }
			Spec     struct {
				ServiceLinks *bool `yaml:"enableServiceLinks"`
				Grace        int   `yaml:"terminationGracePeriodSeconds"` // seconds
				Containers   []container
			}
		}
	}
}

type container struct {
	Args []string
	Env  []struct{ Name, Value string }
	// Ports lists both TCP and UDP ports.
	Ports []struct {
		Number int `yaml:"containerPort"`
	}
	Resources struct{ Limits struct{ Memory string } }
}

// TestManifests checks that the manifests match cartd's flags, ports, shutdown time and memory needs, and that nodes
// can discover each other before they are ready.
func TestManifests(t *testing.T) {
	all := make(map[string]manifest)
	for d := yaml.NewDecoder(strings.NewReader(testutil.ReadFile(t, manifests))); ; {
		var m manifest
		err := d.Decode(&m)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		all[m.Kind+" "+m.Metadata.Name] = m
	}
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
	size := func(text string) int64 { return harness.ServeConfig(t, "--memory", text).Memory }
	limit, goLimit := size(cartd.Resources.Limits.Memory+"B"), size(given["GOMEMLIMIT"])
	if goLimit+c.Memory > limit*9/10 || goLimit < 3*c.Memory/2 { // docs/performance.md, "Memory"
		t.Errorf("got memory limit %d, GOMEMLIMIT %d and --memory %d; want GOMEMLIMIT between 1.5 × --memory and 90%% of the limit minus --memory", limit, goLimit, c.Memory)
	}
}

// TestManifestsMatchKubernetesTypes validates the manifests against the Kubernetes API types, using the separate module
// in .ci/kubernetes.
func TestManifestsMatchKubernetesTypes(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	t.Parallel()
	run := func(args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir = testutil.Path(".ci", "kubernetes")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := run("mod", "download"); err != nil {
		t.Fatalf("cannot download the Kubernetes types: %v\n%s", err, out)
	}
	// The Kubernetes types compile faster without inlining.
	if out, err := run("run", "-gcflags=k8s.io/...=-l -dwarf=false", ".", testutil.Path(manifests)); err != nil || !strings.Contains(out, "StatefulSet\n") {
		t.Errorf("%v\n%s", err, out)
	}
}
