package network

import (
	"sync"
	"time"
)

const (
	maxPacket     = 1448 // bytes of a connection in one
	packetHeaders = 52   // bytes of TCP and IP
)

// Bottleneck is a narrow place that links share. What it cannot carry at once waits before it, in order, however much
// that is.
type Bottleneck struct {
	Rate int // bytes a second, headers of packets included

	mu   sync.Mutex
	free time.Time // when all that waits has passed
}

// pass returns after what time so many bytes have passed that come now. Nil holds nothing up.
func (b *Bottleneck) pass(bytes int) time.Duration {
	if b == nil || bytes == 0 {
		return 0
	}
	bytes += (bytes + maxPacket - 1) / maxPacket * packetHeaders
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	wait := max(0, b.free.Sub(now)) + time.Duration(bytes)*time.Second/time.Duration(b.Rate)
	b.free = now.Add(wait)
	return wait
}
