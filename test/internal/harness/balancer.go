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

// Balancer is an nginx load balancer in front of nodes. It works with Debian's build of nginx.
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

// StartBalancer starts a balancer for the given base URLs. It is stopped when the test ends.
func StartBalancer(t testing.TB, nodes []string) *Balancer {
	t.Helper()
	b := &Balancer{t: t, Address: FreeAddress(t), dir: t.TempDir()}
	b.Serve(b.Nodes(nodes))
	t.Cleanup(b.Stop)
	return b
}

// Nodes returns a configuration that distributes requests over urls in round-robin order. A node that fails is skipped
// for one second.
func (b *Balancer) Nodes(urls []string) string {
	var upstream strings.Builder
	for _, url := range urls {
		fmt.Fprintf(&upstream, "server %s fail_timeout=1s; ", strings.TrimPrefix(url, "http://"))
	}
	return fmt.Sprintf(`upstream nodes { %s}
	server { listen %s; location / { proxy_pass http://nodes; proxy_set_header Host $http_host; } }`, &upstream, b.Address)
}

// Maintenance returns a configuration that responds to every request with a 503 page, without Retry-After.
func (b *Balancer) Maintenance() string {
	return fmt.Sprintf("server { listen %s; location / { return 503; } }", b.Address)
}

// Serve starts nginx with the given server configuration, after stopping any running instance.
func (b *Balancer) Serve(servers string) {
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
`, b.dir, servers)
	path, log := filepath.Join(b.dir, "nginx.conf"), filepath.Join(b.dir, "log")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		b.t.Fatal(err)
	}
	b.process = exec.Command(testutil.Tool(b.t, "nginx"), "-p", b.dir, "-e", log, "-c", path)
	if err := b.process.Start(); err != nil {
		b.t.Fatal(err)
	}
	Await(b.t, "the balancer responds", func() bool {
		response, err := http.Get("http://" + b.Address)
		if err != nil {
			return false
		}
		response.Body.Close()
		return true
	})
}

// Requests returns the number of requests that the balancer has served.
func (b *Balancer) Requests() int {
	b.t.Helper()
	log, err := os.ReadFile(filepath.Join(b.dir, "requests"))
	if err != nil {
		b.t.Fatal(err)
	}
	return bytes.Count(log, []byte("\n"))
}

// Stop kills nginx, which closes all its connections.
func (b *Balancer) Stop() {
	if b.process == nil {
		return
	}
	_ = b.process.Process.Kill() // fails only if it has already exited
	_ = b.process.Wait()
	b.process = nil
}
