//go:build release && linux

package bench

import (
	"testing"
)

// measureProxy compares the requests per second through Caddy with those straight to the node. Each build has its own Caddyfile.
func (res *results) measureProxy(b *testing.B) {
	for _, of := range comparedBuilds(b) {
		s := newShopSite(b, of, smallPool)
		s.startNode()
		s.startCaddy()
		direct := s.maxRate(s.nodes[0].API)
		proxied := s.maxRate(s.url, "--ca-file", s.certificate)
		s.nodes[0].Kill()
		res.recordFor(of, measurement{name: "requests without a proxy", unit: "/s"}, direct)
		res.recordFor(of, measurement{name: "requests through Caddy", unit: "/s"}, proxied)
		res.recordFor(of, measurement{name: "through Caddy, against no proxy", unit: "×"}, proxied/direct)
	}
}

func (s *shopSite) maxRate(target ...string) float64 {
	args := []string{
		"--closed", "--connections", "32", "--mix", "browse=70,add=30", "--carts", "500", "-H", "Authorization: " + s.bearer(),
		"--warm-up", (*benchDuration / 50).String(), "--duration", (*benchDuration / 10).String(), "--assert", "err<0.1%",
	}
	return runCartload(s.tb, allowedCores(s.tb), append(args, target...)...).Rate
}
