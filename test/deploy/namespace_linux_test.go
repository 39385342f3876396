package deploy

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
	"cartd/test/internal/kube"
)

// namespace is a namespace that enforces the Pod Security Standard "restricted".
type namespace struct {
	t          *testing.T
	kubeconfig string // path of a file that selects the namespace
	home       string
}

func newNamespace(t *testing.T, server *kube.APIServer, name string) *namespace {
	t.Helper()
	n := &namespace{t: t, home: t.TempDir(), kubeconfig: server.Kubeconfig(t, name)}
	n.apply(kube.RestrictedNamespace(name))
	return n
}

// kubectl returns a command that reads stdin, and fails on any warning from the server.
func (n *namespace) kubectl(stdin string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(n.t.Context(), testutil.PinnedTool(n.t, "kubectl"), append(args, "--warnings-as-errors")...)
	cmd.Env, cmd.Stdin = []string{"HOME=" + n.home, "KUBECONFIG=" + n.kubeconfig}, strings.NewReader(stdin)
	return cmd
}

func (n *namespace) run(args ...string) string {
	n.t.Helper()
	return output(n.t, n.kubectl("", args...))
}

// apply applies objects, and ends the test on an unknown field or a warning.
func (n *namespace) apply(objects string) {
	n.t.Helper()
	output(n.t, n.kubectl(objects, "apply", "--validate=strict", "--filename=-"))
}

// objects returns the stored objects that pods are made from, and the disruption budget.
func (n *namespace) objects() map[string]manifest {
	n.t.Helper()
	return parseManifests(n.t, n.run("get", "statefulsets,secrets,configmaps,poddisruptionbudgets", "--output=yaml"))
}

// admitPod submits a pod of the StatefulSet, as its controller would. Pod Security is enforced only on pods.
func (n *namespace) admitPod(set string) error {
	n.t.Helper()
	var spec map[string]any
	harness.NoError(n.t, json.Unmarshal([]byte(n.run("get", "statefulset", set, "--output=jsonpath={.spec.template.spec}")), &spec))
	for claim := range strings.FieldsSeq(n.run("get", "statefulset", set, "--output=jsonpath={.spec.volumeClaimTemplates[*].metadata.name}")) {
		volumes, _ := spec["volumes"].([]any)
		spec["volumes"] = append(volumes, map[string]any{"name": claim, "persistentVolumeClaim": map[string]any{"claimName": claim}})
	}
	pod, err := json.Marshal(map[string]any{"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{"name": set + "-0"}, "spec": spec})
	harness.NoError(n.t, err)
	if out, err := n.kubectl(string(pod), "create", "--dry-run=server", "--filename=-").CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}
