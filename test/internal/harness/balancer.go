package harness

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// Balancer is an nginx in front of nodes, as Debian has it.
type Balancer struct {
	t       testing.TB
	Address string
	dir     string
	process *exec.Cmd
}

// NeedNginx ends the test if nginx is not installed.
func NeedNginx(t testing.TB) {
	t.Helper()
	testutil.Tool(t, "nginx")
}

// StartBalancer starts a balancer, which ends with the test.
func StartBalancer(t testing.TB, nodes []string) *Balancer {
	t.Helper()
	b := &Balancer{t: t, Address: FreeAddress(t), dir: t.TempDir()}
	b.Serve(b.Nodes(nodes))
	t.Cleanup(b.Stop)
	return b
}

// Nodes returns what sends requests to nodes in turn. One that does not answer is left out for a second.
func (b *Balancer) Nodes(urls []string) string {
	var upstream strings.Builder
	for _, url := range urls {
		fmt.Fprintf(&upstream, "server %s fail_timeout=1s; ", strings.TrimPrefix(url, "http://"))
	}
	return fmt.Sprintf(`upstream nodes { %s}
	server { listen %s; location / { proxy_pass http://nodes; proxy_set_header Host $http_host; } }`, &upstream, b.Address)
}

// Maintenance returns what answers all requests with a page that says 503, and not when to come back.
func (b *Balancer) Maintenance() string {
	return fmt.Sprintf("server { listen %s; location / { return 503; } }", b.Address)
}

// Serve starts the balancer with a configuration, in place of one that runs.
func (b *Balancer) Serve(what string) {
	b.t.Helper()
	b.Stop()
	config := fmt.Sprintf(`daemon off; master_process off; pid %[1]s/pid;
events {}
http {
	log_format line "$status"; access_log %[1]s/requests line;
	client_body_temp_path %[1]s/body; proxy_temp_path %[1]s/proxy;
	fastcgi_temp_path %[1]s/fastcgi; uwsgi_temp_path %[1]s/uwsgi; scgi_temp_path %[1]s/scgi;
	%[2]s
}
`, b.dir, what)
	path, log := filepath.Join(b.dir, "nginx.conf"), filepath.Join(b.dir, "log")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		b.t.Fatal(err)
	}
	b.process = exec.Command(testutil.Tool(b.t, "nginx"), "-p", b.dir, "-e", log, "-c", path)
	if err := b.process.Start(); err != nil {
		b.t.Fatal(err)
	}
	Await(b.t, "the balancer answers", func() bool {
		response, err := http.Get("http://" + b.Address)
		if err != nil {
			return false
		}
		response.Body.Close()
		return true
	})
}

// Requests returns how many requests were answered.
func (b *Balancer) Requests() int {
	b.t.Helper()
	log, err := os.ReadFile(filepath.Join(b.dir, "requests"))
	if err != nil {
		b.t.Fatal(err)
	}
	return bytes.Count(log, []byte("\n"))
}

// Stop ends the balancer, with all its connections.
func (b *Balancer) Stop() {
	if b.process == nil {
		return
	}
	_ = b.process.Process.Kill() // an error means that it has ended
	_ = b.process.Wait()
	b.process = nil
}
