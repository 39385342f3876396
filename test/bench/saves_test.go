//go:build release && linux

package bench

import (
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	spreadRate          = 600  // adds per second, each to another cart
	addsAfterCheckpoint = 40   // few enough that they rarely share a page
	loggedAdds          = 8000 // enough to fill many pages of the change log
)

// measureSaves reports what an add costs the database if no two adds share a row write.
func measureSaves(b *testing.B, res *results) {
	cpu := measurement{name: "database CPU time per add, three nodes", unit: " µs"}
	wal := measurement{name: "WAL per add", unit: " B"}
	fullPages := measurement{name: "the same after a checkpoint", unit: " B"}
	changeLog := measurement{name: "growth of the change log per commit, one node", unit: " B"}
	for range *benchRounds {
		s := cartdRegion.start(b)
		l := &load{tb: b, targets: targetsOf(s.nodes...)}
		l.prepare(benchCarts)

		warm := s.costOfAdds(l, benchCarts)
		cpu.values = append(cpu.values, warm.cpu)
		wal.values = append(wal.values, warm.wal)

		conn := harness.ConnectTo(b, s.database().URL)
		_, err := conn.Exec(b.Context(), "CHECKPOINT")
		harness.NoError(b, err)
		harness.NoError(b, conn.Close(b.Context()))
		fullPages.values = append(fullPages.values, s.costOfAdds(l, addsAfterCheckpoint).wal)
		s.kill(b)

		changeLog.values = append(changeLog.values, changeLogGrowth(b))
	}
	res.measurements = append(res.measurements, cpu, wal, fullPages, changeLog)
}

// saveCost is the database's CPU time in µs and its WAL in bytes, for one add.
type saveCost struct{ cpu, wal float64 }

// costOfAdds adds to n of the carts once each, and waits until the nodes have saved them.
func (s system) costOfAdds(l *load, n int) saveCost {
	walBefore := s.savedWAL(l.tb)
	_, cpuBefore := s.cpu(l.tb)

	pace := time.NewTicker(time.Second / spreadRate)
	defer pace.Stop()
	stride := len(l.carts) / n
	l.each(4, n, func(c *driver.Client, i int) error {
		<-pace.C
		_, err := addToCart(c, l.carts[i*stride], 0)
		return err
	})

	walAfter := s.savedWAL(l.tb)
	_, cpuAfter := s.cpu(l.tb)
	return saveCost{cpu: 1e6 * (cpuAfter - cpuBefore) / float64(n), wal: (walAfter - walBefore) / float64(n)}
}

// changeLogGrowth returns the bytes that one commit adds to the change log. The adds are sequential, so that a standalone
// node commits each by itself.
func changeLogGrowth(b *testing.B) float64 {
	s := cartdOnPostgres.start(b)
	defer s.kill(b)
	l := &load{tb: b, targets: targetsOf(s.nodes...)}
	l.prepare(pacedCarts)
	size := func() float64 {
		awaitSaved(s.nodes)
		return queryNumber(b, s.database(), "SELECT pg_total_relation_size('fragments')")
	}

	before := size()
	l.each(1, loggedAdds, func(c *driver.Client, i int) error {
		_, err := addToCart(c, l.carts[i%len(l.carts)], 0)
		return err
	})
	return (size() - before) / loggedAdds
}

// savedWAL waits until the nodes have saved all writes, and returns the bytes of WAL that the database has written.
func (s system) savedWAL(tb testing.TB) float64 {
	awaitSaved(s.nodes)
	return queryNumber(tb, s.database(), "SELECT pg_current_wal_insert_lsn() - '0/0'")
}

// database returns the server of a system on PostgreSQL.
func (s system) database() *pgtest.Server { return s.stores[0].(*pgtest.Server) }
