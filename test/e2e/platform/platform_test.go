//go:build e2e

package platform

import (
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// platform starts instances from variables alone, and routes each request to a random one of those that are ready.
type platform struct {
	t        *testing.T
	merchant *harness.Merchant
	settings []string
	random   *rand.Rand

	mu     sync.Mutex
	routed []*harness.Process
}

func newPlatform(t *testing.T) *platform {
	m := harness.NewMerchant(t)
	return &platform{t: t, merchant: m, random: testutil.Rand(t), settings: []string{
		"CARTD_PLATFORM_ENV=true", "DATABASE_URL=" + pgtest.New(t),
		"CARTD_LISTEN=127.0.0.1:8080", "CARTD_ADMIN_LISTEN=127.0.0.1:0", "CARTD_DRAIN_TIME=200ms", "CARTD_RATE_LIMIT=0",
		"CARTD_API_KEYS=" + filetest.Content(t, m.APIKeys),
		"CARTD_JWKS=" + serveKeys(t, harness.JWKS(m.Signer)), "CARTD_JWT_ISSUER=https://login.shop.example", "CARTD_JWT_AUDIENCE=carts",
	}}
}

// launch starts an instance in an empty directory, and routes requests to it once it is ready.
func (p *platform) launch() *harness.Process {
	p.t.Helper()
	cartd, _ := harness.Build(p.t)
	_, port, _ := net.SplitHostPort(harness.FreeAddress(p.t))
	cmd := exec.Command(cartd, "serve")
	cmd.Dir = p.t.TempDir()
	cmd.Env = append(slices.Clone(p.settings), "PORT="+port, "CARTD_DATA_DIR="+cmd.Dir) // the image sets the directory
	instance := harness.LaunchCommand(p.t, cmd)
	if !strings.HasSuffix(instance.API, ":"+port) {
		p.t.Fatalf("the instance does not serve on port %s:\n%s", port, instance.Output())
	}
	harness.Await(p.t, "the instance is ready", func() bool { return instance.ReadyStatus() == http.StatusOK })
	p.mu.Lock()
	defer p.mu.Unlock()
	p.routed = append(p.routed, instance)
	return instance
}

// retire stops an instance, and keeps routing requests to it until its readiness check fails.
func (p *platform) retire(instance *harness.Process) {
	p.t.Helper()
	harness.NoError(p.t, instance.Cmd.Process.Signal(syscall.SIGTERM))
	harness.Await(p.t, "the instance is unready", func() bool {
		response, err := http.Get(instance.Admin + "/readyz")
		if err != nil {
			return true
		}
		defer response.Body.Close()
		return response.StatusCode != http.StatusOK
	})
	p.unroute(instance)
	if code := instance.ExitCode(); code != 0 {
		p.t.Errorf("the instance exited with %d:\n%s", code, instance.Output())
	}
}

func (p *platform) kill(instance *harness.Process) {
	instance.Kill()
	p.unroute(instance)
}

func (p *platform) unroute(instance *harness.Process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.routed = slices.DeleteFunc(p.routed, func(other *harness.Process) bool { return other == instance })
}

// pick returns the instance for the next request.
func (p *platform) pick() *harness.Process {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.routed[p.random.IntN(len(p.routed))]
}

// awaitAlone waits until an instance that has shared its database serves carts from memory.
func awaitAlone(t *testing.T, instance *harness.Process) {
	t.Helper()
	harness.Await(t, "the instance is alone", func() bool { return isAlone(instance.Output()) })
}

func isAlone(log string) bool {
	return strings.LastIndex(log, "serving carts from memory again") > strings.LastIndex(log, "another standalone node uses")
}

// serveKeys plays a login provider, and returns the URL of its key set.
func serveKeys(t *testing.T, jwks string) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, jwks) }))
	t.Cleanup(server.Close)
	return server.URL
}
