package deploy

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// apiServer is a Kubernetes API server without controllers or nodes.
type apiServer struct {
	address, token string
	authority      string // path of its certificate
}

// startAPIServer starts etcd and kube-apiserver, and waits until they are ready.
func startAPIServer(t *testing.T) *apiServer {
	t.Helper()
	dir := t.TempDir()
	clients, peers := "http://"+harness.FreeAddress(t), "http://"+harness.FreeAddress(t)
	startServer(t, "etcd", "--data-dir", filepath.Join(dir, "etcd"), "--listen-client-urls", clients, "--advertise-client-urls", clients,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers)

	s := &apiServer{address: harness.FreeAddress(t), token: rand.Text(), authority: filepath.Join(dir, "apiserver.crt")}
	host, port, err := net.SplitHostPort(s.address)
	harness.NoError(t, err)
	certificate, signingKey := filetest.WriteCertificate(t, dir, "accounts")
	startServer(t, "kube-apiserver", "--etcd-servers", clients, "--cert-dir", dir,
		"--bind-address", host, "--advertise-address", host, "--secure-port", port, "--endpoint-reconciler-type", "none",
		"--service-account-key-file", certificate, "--service-account-signing-key-file", signingKey, "--service-account-issuer", "https://localhost",
		"--token-auth-file", filetest.New(t, s.token+",admin,1,system:masters\n"), "--service-cluster-ip-range", "10.96.0.0/24",
		"--watch-cache=false") // saves CPU time, and needs no newer etcd
	harness.Await(t, "the API server is ready", func() bool {
		<-time.After(200 * time.Millisecond) // each poll is a TLS handshake, which slows down the start
		request, err := http.NewRequestWithContext(t.Context(), "GET", "https://"+s.address+"/readyz", nil)
		harness.NoError(t, err)
		request.Header.Set("Authorization", "Bearer "+s.token)
		response, err := harness.InsecureClient.Do(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusOK
	})
	return s
}

// startServer runs a pinned program until the test ends, and logs the end of its output if the test fails.
func startServer(t *testing.T, program string, args ...string) {
	t.Helper()
	var log harness.LogBuffer
	cmd := exec.CommandContext(t.Context(), testutil.PinnedTool(t, program), args...)
	cmd.Env = []string{"GOGC=400", "ETCD_UNSUPPORTED_ARCH=" + runtime.GOARCH} // etcd 3.4 needs this on Arm
	cmd.Stdout, cmd.Stderr = &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	harness.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait() // killed by the context
		if text := log.String(); t.Failed() {
			t.Logf("%s: …%s", program, text[max(0, len(text)-2000):])
		}
	})
}

// namespace is a namespace that enforces the Pod Security Standard "restricted".
type namespace struct {
	t          *testing.T
	kubeconfig string // path of a file that selects the namespace
	home       string
}

func (s *apiServer) newNamespace(t *testing.T, name string) *namespace {
	t.Helper()
	n := &namespace{t: t, home: t.TempDir(), kubeconfig: filetest.New(t, fmt.Sprintf(`
clusters: [{name: test, cluster: {server: "https://%s", certificate-authority: %q}}]
users: [{name: test, user: {token: %s}}]
contexts: [{name: test, context: {cluster: test, user: test, namespace: %s}}]
current-context: test
`, s.address, s.authority, s.token, name))}
	n.apply(`
apiVersion: v1
kind: Namespace
metadata:
  name: ` + name + `
  labels: {pod-security.kubernetes.io/enforce: restricted, pod-security.kubernetes.io/warn: restricted}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default}
`)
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
