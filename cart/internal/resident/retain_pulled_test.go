package resident

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
)

func TestPulledChangesDoNotDisplaceRetainedWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := start(t, source.Options{Shared: newStubStore(), Replicator: newStubPeers(2)}, Options{DatabaseLag: time.Minute})
		table.retention.limit = 10_000
		x := newHistory(t, 2)
		var written []rules.ID
		write := func() {
			id := rules.NewID()
			for i, d := range x.deltas {
				table.Deliver(9, id, crdt.AppendDelta(nil, d))
				table.Mark(9, id, watermark{stored: extentOf(x.states[i])}.encode())
			}
			written = append(written, id)
		}
		write()
		perWrite := table.Stats().Retained.Bytes
		writesThatFit := int(table.retention.limit / perWrite)
		for len(written) < writesThatFit-1 {
			write()
		}

		const pulled = 1000
		for range pulled {
			table.RetainPulled(rules.NewID(), x.states[2])
		}
		write()

		for i, id := range written {
			if !table.shard(id).retains(id) {
				t.Errorf("write %d is no longer retained", i)
			}
		}
		stats := table.Stats().Retained
		kept := stats.Carts - len(written)
		if stats.Dropped != 0 || kept == 0 || stats.Unretained != int64(pulled-kept) {
			t.Errorf("got %+v after %d writes and %d pulled carts", stats, len(written), pulled)
		}
		if bytes := stats.Bytes - perWrite*int64(len(written)); bytes > table.retention.limit/pulledShare+sizeRetained {
			t.Errorf("the pulled carts use %d bytes", bytes)
		}

		for range generations {
			table.AdvancePeriod()
		}
		if stats := table.Stats().Retained; stats != (Retained{}) {
			t.Errorf("after the lag: got %+v, want nothing", stats)
		}
	})
}

func TestPulledChangesAreNotRetainedWithoutALag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := start(t, source.Options{Shared: newStubStore(), Replicator: newStubPeers(2)}, Options{})
		table.RetainPulled(rules.NewID(), newHistory(t, 1).states[1])
		if stats := table.Stats().Retained; stats != (Retained{}) {
			t.Errorf("got %+v, want nothing", stats)
		}
	})
}
