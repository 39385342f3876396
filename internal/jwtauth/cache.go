package jwtauth

import (
	"strings"
	"sync"
	"time"
)

const (
	cacheBytes = 32 << 20 // some 35,000 tokens signed with RSA
	entryBytes = 128      // that the map takes for each, beside the texts
	// sampled is how many entries are looked at for each new one. So about one in as many is an expired one.
	sampled = 8
)

// grant is what a good token says.
type grant struct {
	customer string
	until    time.Time
}

// cache remembers good tokens. When it is full, random ones go: unlike an order of use, that costs a hit no write.
type cache struct {
	mu     sync.RWMutex
	grants map[string]grant
	bytes  int
}

func (c *cache) get(token string, now time.Time) (grant, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	g, ok := c.grants[token]
	return g, ok && now.Before(g.until)
}

func (c *cache) put(token string, g grant, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.grants[token]; ok {
		return
	}
	if c.grants == nil {
		c.grants = make(map[string]grant)
	}
	c.bytes += sizeOf(token, g)
	seen := 0
	for other, granted := range c.grants {
		if c.bytes > cacheBytes || !now.Before(granted.until) {
			delete(c.grants, other)
			c.bytes -= sizeOf(other, granted)
		}
		if seen++; seen >= sampled && c.bytes <= cacheBytes {
			break
		}
	}
	c.grants[strings.Clone(token)] = g
}

func sizeOf(token string, g grant) int { return entryBytes + len(token) + len(g.customer) }
