package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/internal/cli"
	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
	"cartd/test/internal/kube"
)

// manifestOf returns the manifest of a release. Version 0.1.0 had none.
func manifestOf(t *testing.T, r released.Release) string {
	t.Helper()
	return output(t, exec.CommandContext(t.Context(), "git", "-C", testutil.Path(), "show", r.Commit+":deploy/kubernetes/cartd.yaml"))
}

// TestKubernetes submits the chart to a real API server, and follows docs/kubernetes.md.
func TestKubernetes(t *testing.T) {
	t.Parallel()
	var server *kube.APIServer
	scenario := func(name string, run func(*testing.T, *handbook.Operator, *namespace), sections ...string) handbook.Scenario {
		return handbook.Scenario{Name: name, Sections: sections, Run: func(t *testing.T, o *handbook.Operator) {
			n := newNamespace(t, server, name)
			o.Set("KUBECONFIG", n.kubeconfig)
			o.Set("CARTD_DATABASE_URL", pgtest.New(t))
			o.Set("IMAGE", "registry.shop.example/cartd:v0.1.0")
			harness.NoError(t, os.Symlink(testutil.Path("deploy"), filepath.Join(o.Dir, "deploy")))
			harness.NoError(t, os.WriteFile(filepath.Join(o.Dir, "values.yaml"), []byte(o.Section("Install").Block("image:")), 0o600))
			run(t, o, n)
		}}
	}
	scenarios := []handbook.Scenario{
		scenario("helm", installWithHelm, "Secrets and products", "Install", "Scaling"),
		scenario("manifest", updateReleasedManifest, "Secrets and products", "Without Helm"),
	}
	page := handbook.Read(t, testutil.Path("docs", "kubernetes.md"))
	page.Covered(t, append(scenarios, handbook.Scenario{Sections: kube.SectionsWithPods})...)

	testutil.SkipUnlessRelease(t)
	harness.Build(t)
	server = kube.StartAPIServer(t, harness.FreeAddress(t))
	for _, s := range scenarios {
		t.Run(s.Name, func(t *testing.T) {
			t.Parallel()
			page.Follow(t, s, harness.Dir(), filepath.Dir(testutil.PinnedTool(t, "helm")))
		})
	}
	t.Run("everything", func(t *testing.T) {
		t.Parallel()
		admitEverything(t, newNamespace(t, server, "everything"))
	})
}

// installWithHelm installs the chart, sells, and then removes one node cleanly and one by force.
func installWithHelm(t *testing.T, o *handbook.Operator, n *namespace) {
	o.Section("Secrets and products").Run("cartd-cluster-key")
	o.Section("Secrets and products").Run("cartd-shop")
	if notes := o.Section("Install").Run("helm upgrade"); strings.Contains(notes, "WARNING") {
		t.Errorf("the documented values cause a warning:\n%s", notes)
	}
	harness.NoError(t, n.admitPod("cartd"))
	region := startPods(t, n.objects())
	buy(t, region, filepath.Join(o.Dir, "api-key.txt"))

	o.Section("Scaling").Run("autoscaling")
	n.run("get", "horizontalpodautoscaler", "cartd")
	if got := n.objects()["StatefulSet cartd"].Spec.Replicas; got != 3 {
		t.Errorf("enabling the autoscaler left %d replicas, want 3", got)
	}

	first := region.Node(0)
	awaitMembers := func(live, lost float64) {
		t.Helper()
		harness.Eventually(t, func() error {
			if got := first.Metric("cartd_members"); got != live {
				return fmt.Errorf("got %v members, want %v", got, live)
			}
			return nil
		})
		if got := first.Metric("cartd_members_lost"); got != lost {
			t.Errorf("with %v members left: got %v lost members, want %v", live, got, lost)
		}
	}
	awaitMembers(3, 0)
	if code := region.Node(2).Terminate(); code != 0 {
		t.Errorf("got exit code %d:\n%s", code, region.Node(2).Output())
	}
	awaitMembers(2, 0)
	region.Node(1).Kill()
	awaitMembers(1, 1)
}

// updateReleasedManifest applies the manifest over the released ones, makes the region sell, and hands it to Helm.
func updateReleasedManifest(t *testing.T, o *handbook.Operator, n *namespace) {
	o.Section("Secrets and products").Run("cartd-cluster-key")
	n.apply(manifestOf(t, released.Second))
	identities := func() string {
		return n.run("get", "statefulsets,services,poddisruptionbudgets,networkpolicies", "--output=jsonpath={.items[*].metadata.uid}")
	}
	before := identities()
	n.apply(render(t))
	for _, r := range released.All[2:] { // the new manifest must apply over each release's
		n.apply(manifestOf(t, r))
		n.apply(render(t))
	}
	harness.NoError(t, n.admitPod("cartd"))
	startPods(t, n.objects()).KillAll() // the nodes become ready without any new Secret or ConfigMap

	o.Section("Secrets and products").Run("cartd-shop")
	o.Section("Without Helm").Run("cartd-settings")
	region := startPods(t, n.objects())
	buy(t, region, filepath.Join(o.Dir, "api-key.txt"))
	region.KillAll()

	o.Section("Without Helm").Run("--take-ownership")
	o.Start("helm upgrade cartd deploy/helm/cartd --values values.yaml --set replicas=4,memoryMiB=512").Succeeds()
	if got := n.objects()["StatefulSet cartd"].Spec.Replicas; got != 4 {
		t.Errorf("got %d replicas after Helm took over, want 4", got)
	}
	if got := identities(); got != before {
		t.Errorf("got the objects %s, want the released ones, %s", got, before)
	}
}

// admitEverything applies the chart with every option, and checks the settings that a pod would get.
func admitEverything(t *testing.T, n *namespace) {
	n.apply(testutil.ReadFile(t, "test", "deploy", "testdata", "operator.yaml"))
	n.run("wait", "--for=condition=Established", "customresourcedefinitions", "--all")
	n.apply(render(t, everything))
	harness.NoError(t, n.admitPod("cartd"))
	n.run("get", "ingress/cartd", "horizontalpodautoscaler/cartd", "servicemonitor/cartd", "prometheusrule/cartd")

	_, keyLine := harness.APIKey(t, "--scope=storefront")
	secret := []string{"create", "secret", "generic", "everything"}
	for key, value := range map[string]string{
		"database": "postgres://127.0.0.1/carts", "ledger": "postgres://127.0.0.1/ledger", "api": keyLine, "webhook": harness.NewWebhookSecret(),
		"cluster": harness.Keygen(t), "customer": harness.Keygen(t), "jwt": harness.Keygen(t),
	} {
		secret = append(secret, "--from-literal="+key+"="+value)
	}
	n.run(secret...)
	n.run("create", "configmap", "everything", "--from-file="+testutil.Path("deploy", "products.csv"))
	objects := n.objects()
	pod := newPod(t, objects, "cartd")
	c, err := cli.ParseServeFlags(pod.localize(pod.args), pod.localize(pod.environ))
	harness.NoError(t, err)
	if c.Cluster.Region != "eu" || c.Cluster.WANListen == "" || c.Customers.Key == nil || !c.HasDataDir || c.Memory != 256<<20 {
		t.Errorf("the values are not in effect: %q %q", pod.args, pod.environ)
	}
	if got := objects["PodDisruptionBudget cartd"].Spec.MaxUnavailable; got != 2 || c.Cluster.Tolerate != 2 {
		t.Errorf("got maxUnavailable %d and --tolerate %d, want 2", got, c.Cluster.Tolerate)
	}
	if got := time.Duration(objects["StatefulSet cartd"].Spec.Template.Spec.Grace) * time.Second; got != c.Cluster.LongestStop() {
		t.Errorf("got a grace period of %v, want %v", got, c.Cluster.LongestStop())
	}

	// A second release, with the opposite options, shares the namespace.
	n.apply(output(t, helm(t, "template", "us", chart, "--set=persistence.enabled=false,disruptionBudget.enabled=false,networkPolicy.enabled=false")))
	harness.NoError(t, n.admitPod("us-cartd"))

	// This shows that the namespace enforces the standard.
	_ = n.kubectl(output(t, helm(t, "template", "root", chart, "--set=podSecurityContext.runAsUser=0")), "apply", "--filename=-").Run() // fails with a warning
	if err := n.admitPod("root-cartd"); err == nil || !strings.Contains(err.Error(), `violates PodSecurity "restricted`) {
		t.Errorf("a pod that runs as root: got %v, want a violation of Pod Security", err)
	}
}
