//go:build release && unix

// Package example tests a production build of examples/nextjs in Chromium, against a region of three nodes. The
// scenarios are in shop.test.js. stripe.test.js tests the payment provider alone.
package example

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

var (
	rebuild = flag.Bool("example.build", true, "build the client and the shop; false reuses the last build")
	only    = flag.String("example.only", "", "run only the scenarios that match this regular expression")
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestShop(t *testing.T) {
	testutil.Tool(t, "node")
	chromium, err := exec.LookPath("chromium-headless-shell")
	if err != nil {
		chromium = testutil.Tool(t, "chromium")
	}
	for _, dir := range []string{"clients/js", "examples/nextjs", "test/example"} {
		if _, err := os.Stat(testutil.Path(dir, "node_modules")); err != nil {
			testutil.Missing(t, "the npm packages of "+dir+" are not installed")
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
	defer cancel()

	var buildErr error
	built := make(chan struct{})
	t.Cleanup(func() { <-built })
	go func() {
		defer close(built)
		if *rebuild {
			buildErr = build(ctx)
		}
	}()
	env := startRegion(t)
	<-built
	harness.NoError(t, buildErr)

	env = append(env, "CHROMIUM="+chromium, "SHOP_DATA="+t.TempDir())
	for _, file := range []string{"stripe.test.js", "shop.test.js"} {
		tests := node(ctx, "test/example", "--test-reporter=spec", "--test-name-pattern="+*only+".*", file)
		tests.Env = append(tests.Env, env...)
		tests.Stdout, tests.Stderr = t.Output(), t.Output()
		harness.NoError(t, tests.Run())
	}
}

// startRegion starts three nodes, and returns the environment that connects the shop and the scenarios to them.
func startRegion(t *testing.T) (env []string) {
	t.Helper()
	cartd, _ := harness.Build(t)
	keys, err := exec.Command(cartd, "apikey", "--scope", "storefront").Output()
	harness.NoError(t, err)
	key, hash, _ := strings.Cut(string(keys), "\n")
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte(rand.Text()))
	shop := "http://" + harness.FreeAddress(t)
	_, stripePort, _ := strings.Cut(harness.FreeAddress(t), ":")

	region := harness.NewCluster(t, 3, pgtest.New(t), "--dev=false",
		"--api-keys-file", filetest.New(t, hash),
		"--customer-key-file", harness.NewKey(t),
		"--webhook-secret-file", filetest.New(t, secret),
		"--catalog-url", shop+"/api/cartd/catalog",
		"--quote-url", shop+"/api/cartd/quote",
		"--webhook-url", shop+"/api/cartd/webhook",
		"--abandoned-after", "2s")
	region.Placed()
	var urls, pids []string
	for i, n := range region.Nodes {
		urls, pids = append(urls, n.API), append(pids, strconv.Itoa(n.Cmd.Process.Pid))
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("log of node %d:\n%s", i, n.Output())
			}
		})
	}
	return []string{
		"SHOP_URL=" + shop,
		"CARTD_URL=" + strings.Join(urls, ","),
		"CARTD_PIDS=" + strings.Join(pids, ","),
		"CARTD_API_KEY=" + key,
		"CARTD_WEBHOOK_SECRET=" + secret,
		"STRIPE_STAND_IN_PORT=" + stripePort,
	}
}

// build compiles the client, and then makes a production build of the shop, which also checks its types.
func build(ctx context.Context) error {
	for _, cmd := range []*exec.Cmd{
		node(ctx, "clients/js", "node_modules/typescript/bin/tsc"),
		node(ctx, "examples/nextjs", "node_modules/next/dist/bin/next", "build"),
	} {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", cmd, err, out)
		}
	}
	return nil
}

// node returns a command that runs Node in a directory of the repository.
func node(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "node", args...)
	cmd.Dir = testutil.Path(dir)
	cmd.Env = append(harness.Environment(), "NEXT_TELEMETRY_DISABLED=1")
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets it stop the shop and the browser
	cmd.WaitDelay = 5 * time.Second
	return cmd
}
