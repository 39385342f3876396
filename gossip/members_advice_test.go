package gossip

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/gossip/replication"
)

// Sharing keys with a stranger at a former member's address would merge two installations.
func TestOnlyASeedShouldGetTheSameKeys(t *testing.T) {
	for _, seeds := range [][]int{nil, {2}} {
		withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
			var log lockedBuffer
			o := w.options(1, nil, replication.Active, seeds...)
			o.Keys, o.Carts, o.Logger = ring(testKey), newWords(), slog.New(slog.NewTextHandler(&log, nil))
			o.GossipListen, o.LinkListen = "0.0.0.0:7946", "0.0.0.0:7947"
			n, err := New(o)
			if err != nil {
				t.Fatal(err)
			}
			if err := n.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = n.Close() })
			_ = w.established(2, nil, 1).Stop(t.Context())
			stranger := w.options(2, nil, replication.Active)
			stranger.Keys = ring(GenerateKey())
			start(t, stranger)
			synctest.Sleep(rejoinEvery + 5*time.Second)
			expect(t, "warned", strings.Contains(log.String(), "rejected this node's cluster key"), true)
			expect(t, "advised the same keys", strings.Contains(log.String(), "the same keys"), len(seeds) > 0)
		})
	}
}
