package clientlimit

import (
	"net/netip"
	"sync"
)

// Concurrency limits the number of concurrent requests or streams of each client address.
type Concurrency struct {
	maxCount int

	mu     sync.Mutex
	active map[netip.Addr]int
}

// NewConcurrency returns a Concurrency that gives each address maxCount slots.
func NewConcurrency(maxCount int) *Concurrency {
	return &Concurrency{maxCount: maxCount, active: make(map[netip.Addr]int)}
}

// Max returns the number of slots of each address.
func (c *Concurrency) Max() int { return c.maxCount }

// Acquire takes one of the client's slots, or returns false if all are in use.
func (c *Concurrency) Acquire(client netip.Addr) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.active[client] >= c.maxCount {
		return false
	}
	c.active[client]++
	return true
}

// Release returns a slot that Acquire took.
func (c *Concurrency) Release(client netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.active[client]--
	if c.active[client] == 0 {
		delete(c.active, client)
	}
}
