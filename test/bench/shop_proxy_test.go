//go:build release && linux

package bench

import (
	"testing"
)

var shopProxies = []struct {
	name  string
	start func(*shopSite)
}{
	{"Caddy", (*shopSite).startCaddy},
	{"nginx", (*shopSite).startNginx},
}

// measureProxy compares the requests per second through each proxy with those straight to the node. Each build writes its own
// configurations. Each route gets a new node, so that none inherits the carts of another.
func (res *results) measureProxy(b *testing.B) {
	for _, of := range comparedBuilds(b) {
		s := newShopSite(b, of, smallPool)
		s.startNode()
		direct := s.maxRate(s.nodes[0].API)
		s.nodes[0].Kill()
		res.recordFor(of, measurement{name: "requests without a proxy", unit: "/s"}, direct)

		for _, proxy := range shopProxies {
			s = newShopSite(b, of, smallPool)
			s.startNode()
			proxy.start(s)
			rate, cpuRatio := s.measureThroughProxy()
			s.nodes[0].Kill()

			res.recordFor(of, measurement{name: "requests through " + proxy.name, unit: "/s"}, rate)
			res.recordFor(of, measurement{name: "through " + proxy.name + ", against no proxy", unit: "×"}, rate/direct)
			res.recordFor(of, measurement{name: "CPU time of " + proxy.name + ", against the node", unit: "×"}, cpuRatio)
		}
	}
}

// measureThroughProxy returns the highest rate, and the proxy's CPU time as a multiple of the node's.
func (s *shopSite) measureThroughProxy() (rate, cpuRatio float64) {
	nodePid := s.nodes[0].Cmd.Process.Pid
	proxyBefore := cpuOf(s.tb, s.proxyPid)
	nodeBefore := cpuOf(s.tb, nodePid)

	rate = s.maxRate(s.url, "--ca-file", s.certificate)

	proxy := cpuOf(s.tb, s.proxyPid) - proxyBefore
	node := cpuOf(s.tb, nodePid) - nodeBefore
	return rate, proxy / node
}

func (s *shopSite) maxRate(target ...string) float64 {
	args := []string{
		"--closed", "--connections", "32", "--mix", "browse=70,add=30", "--carts", "500", "-H", "Authorization: " + s.bearer(),
		"--warm-up", (*benchDuration / 50).String(), "--duration", (*benchDuration / 10).String(), "--assert", "err<0.1%",
	}
	return runCartload(s.tb, allowedCores(s.tb), append(args, target...)...).Rate
}
