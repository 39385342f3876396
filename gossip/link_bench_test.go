package gossip

import (
	"fmt"
	"syscall"
	"testing"
	"time"
)

// holder acknowledges every payload without storing it.
type holder struct{ *words }

func (holder) Deliver(uint64, [16]byte, []byte) (held, lacks bool) { return true, false }

// BenchmarkLink replicates 100-byte deltas to a peer on loopback, with a given number in flight. It reports the
// throughput and the CPU time of both nodes per delta.
func BenchmarkLink(b *testing.B) {
	for _, window := range []int{1, 16, 256, 4096} {
		b.Run(fmt.Sprintf("window=%d", window), func(b *testing.B) {
			from := start(b, Options{Carts: holder{newWords()}})
			to := start(b, Options{Carts: holder{newWords()}, Join: []string{from.addr()}})
			await(b, "a link", func() bool { return linked(from, to) })
			payload := make([]byte, 100)
			slots := make(chan struct{}, window)
			held := func(uint64) { <-slots }
			before := cpu()
			n := 0
			for b.Loop() {
				slots <- struct{}{}
				from.core.Replicate(cartID(n%1000), payload, held)
				n++
			}
			for range window { // wait for the last acknowledgement
				slots <- struct{}{}
			}
			b.ReportMetric(float64(n)/b.Elapsed().Seconds(), "deltas/s")
			b.ReportMetric(float64((cpu()-before).Nanoseconds())/float64(n), "cpu-ns/delta")
		})
	}
}

// cpu returns the CPU time that this process has used.
func cpu() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
