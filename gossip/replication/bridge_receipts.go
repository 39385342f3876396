package replication

import (
	"cmp"
	"slices"
	"time"
)

const (
	receiptTimeout = 5 * time.Second
	maxReceipts    = 1 << 16 // the oldest are void beyond that
	maxHolders     = maxRegions * maxReplicas
)

// pendingReceipt waits for processes of a remote region to confirm that they hold what an envelope brought. The
// acknowledgement of a frame cannot say so: it comes from a bridge.
type pendingReceipt struct {
	number uint64
	issued time.Time

	held    func(holder uint64, region string) // of a change
	holders []uint64                           // that it was called for

	peer       *peer // who gets a state; nil of a change
	generation uint64
	size       int // bytes
}

// receipts are those that have not expired, oldest first, without gaps in their numbers.
type receipts struct {
	queue fifo[*pendingReceipt]
	last  uint64 // number ever given

	late []*pendingReceipt // of states that are delayed by congestion, by number
}

// awaitReceipt returns the number under which a receipt is to come. The mutex is held.
func (c *Core) awaitReceiptLocked(k *pendingReceipt) (number uint64) {
	t := &c.receipts
	if t.queue.len() == maxReceipts {
		c.expireReceiptLocked(t.queue.pop())
	}
	k.issued = c.o.Now()
	t.queue.push(k)
	t.last++
	k.number = t.last
	return t.last
}

// find returns a receipt that has not expired, or nil.
func (t *receipts) find(number uint64) *pendingReceipt {
	first := t.last - uint64(t.queue.len()) + 1
	if number >= first && number <= t.last {
		return *t.queue.at(int(number - first))
	}
	if i, found := slices.BinarySearchFunc(t.late, number, func(k *pendingReceipt, n uint64) int { return cmp.Compare(k.number, n) }); found {
		return t.late[i]
	}
	return nil
}

// takeReceipt takes a receipt from a process of another region. It returns what is to be called with its start id
// and region, or nil. The mutex is held.
func (c *Core) handleReceiptLocked(p *peer, it *item) (held func(holder uint64, region string)) {
	k := c.receipts.find(it.n)
	if k == nil {
		return nil
	}
	if k.peer != nil {
		if k.peer == p {
			c.confirmStateLocked(k)
			if it.m == 0 {
				c.markNeedsSyncLocked(p, "the peer rejected a cart")
			}
		}
		return nil
	}
	if it.m == 0 || k.held == nil || slices.Contains(k.holders, p.start) || len(k.holders) == maxHolders {
		return nil
	}
	k.holders = append(k.holders, p.start)
	return k.held
}

// stateConfirmed notes that a state came to whom it was sent. The mutex is held.
func (c *Core) confirmStateLocked(k *pendingReceipt) {
	p := k.peer
	k.peer, k.held = nil, nil
	if p.generation != k.generation {
		return
	}
	p.inFlight -= k.size
	if p.session != nil {
		p.session.activeAt = c.o.Now()
	}
	c.startPushingLocked(p)
}

// expireReceipts drops the receipts whose time is over. The mutex is held.
func (c *Core) expireReceiptsLocked(now time.Time) {
	t := &c.receipts
	for t.queue.len() > 0 && now.Sub((*t.queue.at(0)).issued) >= receiptTimeout {
		if k := t.queue.pop(); k.peer != nil {
			t.late = append(t.late, k)
		}
	}
	t.late = slices.DeleteFunc(t.late, func(k *pendingReceipt) bool {
		if p := k.peer; p != nil && p.generation == k.generation && p.waited(k.issued, now) < receiptTimeout {
			return false
		}
		c.expireReceiptLocked(k)
		return true
	})
}

// expireReceipt notes that a receipt is not waited for any more. A state of which nothing was heard is lost. The mutex is held.
func (c *Core) expireReceiptLocked(k *pendingReceipt) {
	if p := k.peer; p != nil && p.generation == k.generation {
		p.inFlight -= k.size
		c.markNeedsSyncLocked(p, "timed out waiting for the peer to confirm a cart")
		c.startPushingLocked(p)
	}
}
