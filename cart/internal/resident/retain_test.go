package resident

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
)

func TestRetainedWithinALimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		env := source.Options{Shared: newStubStore(), Replicator: newStubPeers(2), Logger: slog.New(slog.NewTextHandler(&log, nil))}
		table := start(t, env, Options{DatabaseLag: time.Minute})
		table.retention.limit = 10_000
		x := newHistory(t, 2)
		for range 100 {
			id := rules.NewID()
			for i, d := range x.deltas {
				table.Deliver(9, id, crdt.AppendDelta(nil, d))
				table.Mark(9, id, watermark{stored: extentOf(x.states[i])}.encode())
			}
		}
		table.AdvancePeriod()
		stats := table.Stats().Retained
		atLimit := stats.Bytes >= 9000 && stats.Bytes <= 10_000
		if !atLimit || stats.Dropped == 0 || !strings.Contains(log.String(), "failover buffer full") {
			t.Errorf("got %+v, and the log %q", stats, &log)
		}
	})
}
