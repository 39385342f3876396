//go:build release

package patroni

import (
	"sync"
	"testing"
	"time"

	"cartd/internal/testutil/feedtest"
	"cartd/test/internal/harness"
)

// followFeed starts a consumer of the feed. finish requires that its copy equals the stored carts, and that each promotion
// has restarted it.
func followFeed(t *testing.T, nodes *harness.Cluster) (finish func(promotions int)) {
	const pageSize = 20 // small, so that the consumer is often behind the states that it has seen
	var c feedtest.Copy
	requests := 0
	stop := sync.OnceValue(harness.Repeat(func() bool {
		requests++
		page, err := c.Poll(nodes.Node(requests%3).Getter(), pageSize)
		if err != nil || !page.More {
			time.Sleep(200 * time.Millisecond)
		}
		return true
	}))
	t.Cleanup(func() { stop() })

	return func(promotions int) {
		stop()
		harness.Eventually(t, func() error { return c.Compare(nodes.Node(0).Getter(), pageSize) })
		if c.Restarts < promotions || len(c.Carts) == 0 {
			t.Errorf("the feed restarted %d times in %d promotions, and has %d carts", c.Restarts, promotions, len(c.Carts))
		}
		t.Logf("the feed restarted %d times, and its copy has all %d carts", c.Restarts, len(c.Carts))
	}
}
