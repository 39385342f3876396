package network

import (
	"sync"
	"time"
)

const (
	maxPacket     = 1448 // payload bytes per TCP packet
	packetHeaders = 52   // TCP and IP header bytes per packet
)

// Bottleneck is a bandwidth limit that several links can share. Excess data waits in an unbounded FIFO queue.
type Bottleneck struct {
	Rate int // bytes per second, including packet headers

	mu   sync.Mutex
	free time.Time // when the queue will be empty
}

// pass queues the given number of bytes and returns the time until they have been transmitted. A nil Bottleneck adds no
// delay.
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
