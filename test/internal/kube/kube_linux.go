// Package kube runs the servers of Kubernetes as processes of a test.
package kube

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// ServiceNetwork has the addresses of all Services.
const ServiceNetwork = "10.96.0.0/24"

// SectionsWithPods are the sections of docs/kubernetes.md whose commands need running pods. Only test/kubernetes runs them.
var SectionsWithPods = []string{
	"Check the nodes", "Run another release's check", "Change the products or a Secret", "Delete a removed pod's volume",
}

// APIServer is a Kubernetes API server without controllers or nodes.
type APIServer struct {
	address, token string
	authority      string // path of its certificate
}

// StartAPIServer starts etcd and kube-apiserver, and waits until they are ready. args are further flags of the latter.
func StartAPIServer(t *testing.T, address string, args ...string) *APIServer {
	t.Helper()
	dir := t.TempDir()
	clients, peers := "http://"+harness.FreeAddress(t), "http://"+harness.FreeAddress(t)
	StartServer(t, "etcd", "--data-dir", filepath.Join(dir, "etcd"), "--listen-client-urls", clients, "--advertise-client-urls", clients,
		"--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers, "--initial-cluster", "default="+peers)

	s := &APIServer{address: address, token: rand.Text(), authority: filepath.Join(dir, "apiserver.crt")}
	host, port, err := net.SplitHostPort(address)
	harness.NoError(t, err)

	certificate, signingKey := filetest.WriteCertificate(t, dir, "accounts")
	args = append(args, "--etcd-servers", clients, "--cert-dir", dir,
		"--bind-address", host, "--advertise-address", host, "--secure-port", port, "--endpoint-reconciler-type", "none",
		"--service-account-key-file", certificate, "--service-account-signing-key-file", signingKey, "--service-account-issuer", "https://localhost",
		"--token-auth-file", filetest.New(t, s.token+",admin,1,system:masters\n"), "--service-cluster-ip-range", ServiceNetwork,
		"--watch-cache=false") // saves CPU time, and needs no newer etcd
	StartServer(t, "kube-apiserver", args...)

	harness.Await(t, "the API server is ready", func() bool {
		<-time.After(200 * time.Millisecond) // each poll is a TLS handshake, which slows down the start
		return s.isReady(t)
	})
	return s
}

func (s *APIServer) isReady(t *testing.T) bool {
	request, err := http.NewRequestWithContext(t.Context(), "GET", "https://"+s.address+"/readyz", nil)
	harness.NoError(t, err)
	request.Header.Set("Authorization", "Bearer "+s.token)

	response, err := harness.InsecureClient.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// Kubeconfig returns the path of a self-contained file that logs in as the administrator, and selects a namespace.
func (s *APIServer) Kubeconfig(t *testing.T, namespace string) string {
	t.Helper()
	authority := base64.StdEncoding.EncodeToString([]byte(filetest.Content(t, s.authority)))
	return filetest.New(t, fmt.Sprintf(`
clusters: [{name: test, cluster: {server: "https://%s", certificate-authority-data: %s}}]
users: [{name: test, user: {token: %s}}]
contexts: [{name: test, context: {cluster: test, user: test, namespace: %s}}]
current-context: test
`, s.address, authority, s.token, namespace))
}

// RestrictedNamespace returns the objects of a namespace that enforces the Pod Security Standard "restricted".
func RestrictedNamespace(name string) string {
	return `
apiVersion: v1
kind: Namespace
metadata:
  name: ` + name + `
  labels: {pod-security.kubernetes.io/enforce: restricted, pod-security.kubernetes.io/warn: restricted}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: default}
`
}

// StartServer runs a pinned program until the test ends, and logs the end of its output if the test fails.
func StartServer(t *testing.T, program string, args ...string) {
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
