//go:build release && linux

package bench

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"syscall"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// startCaddy runs the setup's Caddyfile in front of the nodes, with a self-signed certificate.
func (s *shopSite) startCaddy() {
	dir := s.tb.TempDir()
	certificate, key := filetest.WriteCertificate(s.tb, dir, "localhost")
	s.certificate = certificate
	s.url = "https://" + harness.FreeAddress(s.tb)

	site := strings.NewReplacer(
		cartsOrigin+" {", fmt.Sprintf("%s {\nbind 127.0.0.1\ntls %q %q", s.url, certificate, key),
		"127.0.0.1:8080", strings.Join(targetsOf(s.nodes...), " "),
	).Replace(s.caddyfile)
	config := filetest.New(s.tb, "{\nadmin off\nauto_https off\n}\n"+site)

	caddy := exec.CommandContext(s.tb.Context(), testutil.Tool(s.tb, "caddy"), "run", "--adapter", "caddyfile", "--config", config)
	caddy.Env = []string{"HOME=" + dir}
	s.startProxy(caddy)
}

// nginxMain is the main configuration file. Like Debian's, it starts a worker for each core.
const nginxMain = `daemon off;
worker_processes auto;
pid pid;
events {}
http {
	access_log off;
	client_body_temp_path body;
	proxy_temp_path proxy;
	fastcgi_temp_path fastcgi;
	uwsgi_temp_path uwsgi;
	scgi_temp_path scgi;
	%s
}
`

// startNginx runs the setup's nginx.conf in front of the first node, with a self-signed certificate.
func (s *shopSite) startNginx() {
	dir := s.tb.TempDir()
	certificate, key := filetest.WriteCertificate(s.tb, dir, "localhost")
	address := harness.FreeAddress(s.tb)
	s.certificate = certificate
	s.url = "https://" + address

	issued := "/etc/letsencrypt/live/" + strings.TrimPrefix(cartsOrigin, "https://")
	site := strings.NewReplacer(
		"listen 443", "listen "+address,
		"listen [::]", "# listen [::]",
		issued+"/fullchain.pem", certificate,
		issued+"/privkey.pem", key,
		"127.0.0.1:8080", target(s.nodes[0]),
	).Replace(s.nginxConfig)
	config := filetest.New(s.tb, fmt.Sprintf(nginxMain, site))

	nginx := exec.CommandContext(s.tb.Context(), testutil.Tool(s.tb, "nginx"), "-p", dir, "-e", "stderr", "-c", config)
	nginx.Cancel = func() error { return nginx.Process.Signal(syscall.SIGTERM) } // the workers would survive SIGKILL
	s.startProxy(nginx)
}

// startProxy starts cmd, and waits until a node is ready at the site's URL.
func (s *shopSite) startProxy(cmd *exec.Cmd) {
	var output harness.LogBuffer
	cmd.Stderr = &output
	harness.NoError(s.tb, cmd.Start())
	s.tb.Cleanup(func() { _ = cmd.Wait() }) // its context has ended it
	s.proxyPid = cmd.Process.Pid

	proxy := harness.Process{API: s.url}
	harness.Eventually(s.tb, func() error {
		ready, err := proxy.Call("GET", "/readyz", "")
		if err != nil {
			return fmt.Errorf("%w; the proxy's log:\n%s", err, &output)
		}
		if ready.Status != http.StatusOK {
			return fmt.Errorf("/readyz has status %d", ready.Status)
		}
		return nil
	})
}
