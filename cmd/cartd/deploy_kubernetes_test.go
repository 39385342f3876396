package main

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

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

var manifests = filepath.Join("deploy", "kubernetes", "cartd.yaml")

// manifest is what the tests read of an object of Kubernetes.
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
	// Ports of TCP and UDP.
	Ports []struct {
		Number int `yaml:"containerPort"`
	}
	Resources struct{ Limits struct{ Memory string } }
}

// TestManifests: what the manifests say fits what cartd takes, and a node finds others before it is ready.
func TestManifests(t *testing.T) {
	all := make(map[string]manifest)
	for d := yaml.NewDecoder(strings.NewReader(readFile(t, manifests))); ; {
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
		t.Fatalf("%d containers", len(pod.Containers))
	}
	cartd := pod.Containers[0]
	args := strings.NewReplacer("$(POD_IP)", "10.0.0.7", "/etc/cartd/cluster.keys", newKey(t)).Replace(strings.Join(cartd.Args, "\n"))
	c := parsed(t, strings.Split(args, "\n")...)

	nodes := all["Service "+set.ServiceName].Spec
	if host, _, _ := net.SplitHostPort(strings.Join(c.cluster.Join, ",")); host != set.ServiceName || nodes.ClusterIP != "None" {
		t.Errorf("nodes join %s, which is not the headless Service %q", c.cluster.Join, set.ServiceName)
	}
	if set.PodManagementPolicy != "Parallel" || !nodes.PublishNotReady {
		t.Error("nodes wait for each other to be ready")
	}
	for _, service := range []string{"Service cartd", "Service " + set.ServiceName} {
		if !reflect.DeepEqual(all[service].Spec.Selector, set.Template.Metadata.Labels) {
			t.Errorf("the %s does not select the pods", service)
		}
	}
	if links := pod.ServiceLinks; links == nil || *links {
		t.Error("pods get variables that are no settings")
	}
	if least := c.cluster.DrainTime + c.cluster.FlushTime + 50*time.Second; time.Duration(pod.Grace)*time.Second < least {
		t.Errorf("a node is killed after %d s, and may need %v", pod.Grace, least)
	}
	ports := make(map[string]bool)
	for _, p := range cartd.Ports {
		ports[fmt.Sprint(":", p.Number)] = true
	}
	if got, want := slices.Sorted(maps.Keys(ports)), []string{c.cluster.GossipListen, c.cluster.LinkListen, c.listen, c.adminListen}; !slices.Equal(got, want) {
		t.Errorf("the ports of the container are %s, and cartd listens on %s", got, want)
	}

	settings := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(config).flags(settings)
	known, given := make(map[string]bool), make(map[string]string)
	settings.VisitAll(func(f *pflag.Flag) { known[variableOf(f)] = true })
	for _, e := range cartd.Env {
		if given[e.Name] = e.Value; strings.HasPrefix(e.Name, envPrefix) && !known[e.Name] {
			t.Errorf("%s is no setting", e.Name)
		}
		if e.Name == "CARTD_DATABASE_URL" && e.Value != "" {
			t.Errorf("%s has its value here, and a password in it", e.Name)
		}
	}
	var limit, collect byteSize
	if err := errors.Join(limit.Set(cartd.Resources.Limits.Memory+"B"), collect.Set(given["GOMEMLIMIT"])); err != nil {
		t.Fatal(err)
	}
	if collect+c.memory > limit*9/10 || collect < 3*c.memory/2 { // docs/performance.md, "Memory"
		t.Errorf("a limit of %s and a GOMEMLIMIT of %s for %s of carts", limit, collect, c.memory)
	}
}

// TestManifestsAreOfKubernetes holds them against the types of Kubernetes, which a module of its own has.
func TestManifestsAreOfKubernetes(t *testing.T) {
	if testing.Short() {
		t.Skip("builds a program")
	}
	t.Parallel()
	run := func(args ...string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir = filepath.Join("..", "..", ".ci", "kubernetes")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := run("mod", "download"); err != nil {
		t.Skipf("the types of Kubernetes cannot be had: %v\n%s", err, out)
	}
	// Without inlining, the types of Kubernetes compile faster.
	if out, err := run("run", "-gcflags=k8s.io/...=-l -dwarf=false", ".", filepath.Join("..", "..", manifests)); err != nil || !strings.Contains(out, "StatefulSet\n") {
		t.Errorf("%v\n%s", err, out)
	}
}
