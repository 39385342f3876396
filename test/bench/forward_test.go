//go:build release && linux

package bench

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// BenchmarkForward compares a request sent to an owner of its cart with one that another node must forward. The two
// alternate. The CPU time covers the client and all three nodes, which run in this process.
func BenchmarkForward(b *testing.B) {
	key, url := gossip.GenerateKey().Text(), pgtest.Start(b).URL
	var nodes []*harness.Member
	for range 3 {
		nodes = append(nodes, harness.StartMember(b, strings.TrimSpace(key), nodes, "--database-url", url, "--replicas", "2"))
	}
	for _, n := range nodes {
		n.WantReady()
		harness.Await(b, "all nodes are active", n.AllActive(3))
	}
	path := nodes[0].Create(1)
	for i := range 5 {
		nodes[0].Must("POST", path+"/line-items", fmt.Sprintf(`{"sku":"SKU-%d"}`, i))
	}
	owner, other := nodes[0], nodes[0] // identified below by their forwarding counters
	for _, n := range nodes {
		before := n.Debug().Forwards.Forwarded
		n.Must("GET", path, "")
		if n.Debug().Forwards.Forwarded > before {
			other = n
		} else {
			owner = n
		}
	}
	seen := owner.Must("GET", path, "").Header.Get(contextHeader)
	for _, request := range []struct{ name, method, path, body string }{
		{"read", "GET", path, ""},
		{"add", "POST", path + "/line-items", `{"sku":"SKU-0"}`},
	} {
		b.Run(request.name, func(b *testing.B) {
			var cpu, took [2]float64
			for i := range b.N {
				for j, n := range []*harness.Member{owner, other} {
					if (i+j)%2 == 1 { // alternate which node goes first
						j, n = 1-j, map[*harness.Member]*harness.Member{owner: other, other: owner}[n]
					}
					headers := []string{contextHeader, seen}
					if request.method != "GET" {
						headers = append(headers, "Idempotency-Key", rand.Text())
					}
					began, before := time.Now(), ownCPU(b)
					a := n.Must(request.method, request.path, request.body, headers...)
					if a.Status != http.StatusOK {
						b.Fatalf("%d %s", a.Status, a.Body)
					}
					seen = a.Header.Get(contextHeader)
					cpu[j] += ownCPU(b) - before
					took[j] += time.Since(began).Seconds()
				}
			}
			for j, name := range []string{"owner", "other"} {
				b.ReportMetric(cpu[j]/float64(b.N)*1e6, "cpu-µs/"+name)
				b.ReportMetric(took[j]/float64(b.N)*1e6, "µs/"+name)
			}
			b.ReportMetric(cpu[1]/cpu[0], "cpu-ratio")
		})
	}
}
