package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
)

func TestPublicSettings(t *testing.T) {
	dir := t.TempDir()
	cert, key := filetest.WriteCertificate(t, dir, "one")
	_, otherKey := filetest.WriteCertificate(t, dir, "other")
	for _, test := range []struct {
		args     string
		wantText string
	}{
		{"--rate-limit -1", "--rate-limit is -1"},
		{"--rate-limit 5 --dev", "contradict"},
		{"--rate-burst 0", "--rate-burst is 0"},
		{"--client-streams 0", "--client-streams is 0"},
		{"--daily-carts -1", "--daily-carts is -1"},
		{"--daily-bytes 256", "--daily-bytes is 256B"},
		{"--daily-carts 5 --dev", "contradict"},
		{"--daily-bytes 1GiB --rate-limit 0", "contradict"},
		{"--dev-host http://shop.test", `--dev-host is "http://shop.test"`},
		{"--trusted-proxy 10.0.0.0/33", `--trusted-proxy is "10.0.0.0/33"`},
		{"--trusted-proxy balancer", `--trusted-proxy is "balancer"`},
		{"--trusted-proxy 10.0.0.1,0.0.0.0/0", `--trusted-proxy is "0.0.0.0/0"`},
		{"--trusted-hops -1", "--trusted-hops is -1"},
		{"--trusted-hops 2", "need --trusted-proxy"},
		{"--proxy-protocol", "need --trusted-proxy"},
		{"--client-ip-header X-Real-IP", "need --trusted-proxy"},
		{"--client-ip-header X-Real-IP:", `--client-ip-header is "X-Real-IP:"`},
		{"--client-ip-header forwarded", "a single plain address"},
		{"--client-ip-header X-Real-IP --trusted-hops 2", "contradict"},
		{"--idle-timeout 0", "--idle-timeout is 0s"},
		{"--cors-origin shop.example", `--cors-origin is "shop.example"`},
		{"--cors-origin https://shop.example/cart", `--cors-origin is "https://shop.example/cart"`},
		{"--cors-origin https://shop*.example", "--cors-origin"},
		{"--cors-origin https://*", "--cors-origin"},
		{"--cors-origin null", "--cors-origin"},
		{"--max-queue-delay 1ms", "--max-queue-delay is 1ms; it must be 0, or 10ms to 5s"},
		{"--max-queue-delay 50s", "--max-queue-delay is 50s"},
		{"--max-in-flight 0", "--max-in-flight is 0"},
		{"--max-streams 0", "--max-streams is 0"},
		{"--max-connections 10000", "--max-connections is 10000"},
		{"--tls-cert " + cert, "--tls-cert and --tls-key must be set together"},
		{"--tls-key " + key, "--tls-cert and --tls-key must be set together"},
		{"--tls-key none --tls-cert " + cert, "--tls-cert and --tls-key: open none"},
		{"--tls-cert " + cert + " --tls-key " + otherKey, "--tls-cert and --tls-key: tls: private key does not match"},
	} {
		var out bytes.Buffer
		code := Run(t.Context(), append([]string{"serve"}, strings.Fields(test.args)...), nil, &out, &out)
		if output := out.String(); code != 2 || !strings.Contains(output, test.wantText) || strings.Count(output, "\n") != 1 {
			t.Errorf("%s: exit code %d: %s", test.args, code, output)
		}
	}
	c := mustParse(t, strings.Fields("--trusted-proxy 10.1.2.3/8 --trusted-proxy ::1 --cors-origin https://shop.example:8443,https://*.shop.example --cors-origin *")...)
	g := c.guard()
	if len(g.Proxies) != 2 || g.Proxies[0].String() != "10.0.0.0/8" || g.Proxies[1].String() != "::1/128" || len(g.Origins) != 3 || g.Rate != 20 || g.Burst != 40 {
		t.Errorf("%+v", g)
	}
	if c := mustParse(t, "--dev"); c.guard().Rate != 0 {
		t.Error("got a rate limit with --dev, want none")
	}
}

func TestProxySettings(t *testing.T) {
	c := mustParse(t, strings.Fields("--trusted-proxy ::1 --trusted-hops 2 --proxy-protocol --idle-timeout 620s")...)
	if p := c.node().Public; p.Guard.TrustedHops != 2 || !p.ProxyProtocol || p.IdleTimeout != 620*time.Second {
		t.Errorf("%+v", p)
	}
	c = mustParse(t, strings.Fields("--trusted-proxy ::1 --client-ip-header CF-Connecting-IP")...)
	if p := c.node().Public; p.Guard.ClientIPHeader != "CF-Connecting-IP" || p.ProxyProtocol || p.IdleTimeout != 2*time.Minute {
		t.Errorf("%+v", p)
	}
}

func TestPerAddressLimits(t *testing.T) {
	for args, want := range map[string][4]int{ // streams, carts, MiB of writes, MiB of pages
		"":                      {400, 50_000, 256, 16},
		"--rate-limit 1":        {400, 50_000, 256, 16},
		"--rate-limit 40":       {800, 100_000, 512, 32},
		"--rate-burst 1000":     {1000, 50_000, 256, 16},
		"--rate-limit 0":        {},
		"--dev --daily-carts 0": {},

		"--rate-limit 40 --client-streams 5 --daily-carts 0 --daily-bytes 2MiB": {5, 0, 2, 32},
	} {
		c := mustParse(t, strings.Fields(args)...)
		g := c.guard()
		if got := [4]int{g.ClientStreams, g.DailyCarts, g.DailyBytes >> 20, g.PageBytes >> 20}; got != want {
			t.Errorf("%q: got %v, want %v", args, got, want)
		}
	}
}

func TestDailyPaymentsLimit(t *testing.T) {
	for args, want := range map[string]int{"": 500, "--rate-limit 40": 1000, "--daily-payments 7": 7, "--daily-payments 0": 0, "--dev": 0} {
		c := mustParse(t, strings.Fields(args)...)
		if got := c.guard().DailyPayments; got != want {
			t.Errorf("%q: got %d, want %d", args, got, want)
		}
	}
}
