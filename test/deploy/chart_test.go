package deploy

import (
	"cmp"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"cartd/internal/cli"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

var (
	chart      = testutil.Path("deploy", "helm", "cartd")
	everything = "--values=" + filepath.Join("testdata", "everything.yaml")
)

// helm returns a Helm command that has no cluster to contact.
func helm(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	testutil.SkipUnlessRelease(t)
	cmd := exec.CommandContext(t.Context(), testutil.PinnedTool(t, "helm"), args...)
	cmd.Env = []string{"HOME=" + t.TempDir()}
	return cmd
}

// output runs cmd and returns its standard output. It ends the test if cmd fails.
func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, stdout, &stderr)
	}
	return string(stdout)
}

// render returns the objects of the release cartd.
func render(t *testing.T, args ...string) string {
	t.Helper()
	return output(t, helm(t, append([]string{"template", "cartd", chart}, args...)...))
}

func TestChartLints(t *testing.T) {
	t.Parallel()
	output(t, helm(t, "lint", "--strict", chart))
	output(t, helm(t, "lint", "--strict", chart, everything))
}

func TestManifestIsCurrent(t *testing.T) {
	t.Parallel()
	_, generated, _ := strings.Cut(testutil.ReadFile(t, manifests), "---\n")
	if "---\n"+generated != render(t) {
		t.Errorf("%s differs from the chart; run make manifest", manifests)
	}
}

// A client-side patch merges container ports by number, so enabling wan on a running release loses one port's name.
func TestNetworkPolicyOpensWANPortsByNumber(t *testing.T) {
	t.Parallel()
	objects := parseManifests(t, render(t, "--set=region=local,wan.enabled=true,wan.from[0].ipBlock.cidr=10.8.0.0/16"))
	open := make(map[string]bool)
	for _, rule := range objects["NetworkPolicy cartd"].Spec.Ingress {
		for _, p := range rule.Ports {
			open[p.Port+"/"+cmp.Or(p.Protocol, "TCP")] = true
		}
	}
	if !open["7948/TCP"] || !open["7948/UDP"] {
		t.Errorf("got the ports %v, want 7948 for TCP and UDP", open)
	}
}

func TestChartRejectsMistakes(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"replica=5":                         "'replica' not allowed",
		"shop.apiKeyFile=api.keys":          "'apiKeyFile' not allowed",
		"memoryMiB=1GiB":                    "/memoryMiB",
		"drainSeconds=61":                   "/drainSeconds",
		"settings.--cors-origin=*":          "--cors-origin",
		"settings.database-url=postgres:":   "name a Secret",
		"settings.region=eu":                "is set by the chart",
		"ingress.enabled=true":              "ingress.host must",
		"wan.enabled=true,region=eu":        "wan.from must",
		"settings.tls-key=PRIVATE KEY-----": "would put a secret",

		"wan.enabled=true,wan.from[0].ipBlock.cidr=10.0.0.0/8": "region must be set",
		"alerts.enabled=true,alerts.disabled={CartdLost}":      "do not exist: CartdLost",
	} {
		if out, err := helm(t, "template", "cartd", chart, "--set", value).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("--set %s: got %v, want an error with %q:\n%s", value, err, want, out)
		}
	}
}

// TestChartAlerts checks that the PrometheusRule has the rules of alerts.yml, changed only as the values ask.
func TestChartAlerts(t *testing.T) {
	t.Parallel()
	type rules struct {
		Groups []struct {
			Name  string
			Rules []map[string]any
		}
	}
	var got struct{ Spec rules }
	harness.NoError(t, yaml.Unmarshal([]byte(render(t, everything, "--show-only=templates/prometheusrule.yaml")), &got))
	var want rules
	source := strings.ReplaceAll(testutil.ReadFile(t, "deploy", "prometheus", "alerts.yml"), "runbook_url: ", "runbook_url: https://git.shop.example/cartd/")
	harness.NoError(t, yaml.Unmarshal([]byte(source), &want))
	want.Groups[0].Rules = slices.DeleteFunc(want.Groups[0].Rules, func(rule map[string]any) bool { return rule["alert"] == "CartdStoreGrowing" })
	if !reflect.DeepEqual(got.Spec, want) {
		t.Errorf("got rules\n%v\nwant\n%v", got.Spec, want)
	}
	file, err := yaml.Marshal(got.Spec)
	harness.NoError(t, err)
	output(t, exec.CommandContext(t.Context(), testutil.Tool(t, "promtool"), "check", "rules", filetest.New(t, string(file))))
}

// TestValuesInManual checks that the chart and cartd know every name in each block of values in the manual.
func TestValuesInManual(t *testing.T) {
	t.Parallel()
	manual := testutil.ReadFile(t, "docs", "kubernetes.md") + testutil.ReadFile(t, "docs", "reference", "deployment.md")
	blocks := strings.Split(manual, "```yaml\n")[1:]
	if len(blocks) == 0 {
		t.Fatal("the manual has no values")
	}
	for _, block := range blocks {
		values, _, _ := strings.Cut(block, "```")
		for _, arg := range parseManifests(t, render(t, "--values", filetest.New(t, values)))["StatefulSet cartd"].Spec.Template.Spec.Containers[0].Args {
			if _, err := cli.ParseServeFlags([]string{arg}, nil); err != nil && strings.Contains(err.Error(), "unknown flag") {
				t.Errorf("%s: %v", values, err)
			}
		}
	}
}
