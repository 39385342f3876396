package jwtauth

import (
	"strings"
	"sync"
	"time"
)

const (
	cacheBytes = 32 << 20 // enough for about 35,000 RSA-signed tokens
	entryBytes = 128      // map overhead per entry, excluding the strings
	// sampled is the number of entries checked for expiry at each insertion. As a result, about one in that many
	// entries is expired.
	sampled = 8
)

// grant holds the customer and the expiry of a valid token.
type grant struct {
	customer string
	until    time.Time
}

// cache stores verified tokens. When it is full it evicts random entries, so that, unlike with LRU, a hit needs no
// write.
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
		seen++
		if seen >= sampled && c.bytes <= cacheBytes {
			break
		}
	}
	c.grants[strings.Clone(token)] = g
}

func sizeOf(token string, g grant) int { return entryBytes + len(token) + len(g.customer) }
