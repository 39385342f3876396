package replication

import (
	"cmp"
	"slices"
	"time"
)

const (
	receiptTimeout = 5 * time.Second
	maxReceipts    = 1 << 16 // most pending receipts; beyond this, the oldest expire early
	maxHolders     = maxRegions * maxReplicas
)

// pendingReceipt waits for processes in remote regions to confirm that they hold an envelope's payload. A frame's
// acknowledgement cannot confirm this, because it comes from a bridge and not from the recipient.
type pendingReceipt struct {
	number uint64
	issued time.Time

	held    func(holder uint64, region string) // for a change: called once per holder
	holders []uint64                           // start ids that held has been called with

	peer       *peer // for a state sent by repair: the recipient; nil for a change
	generation uint64
	size       int // bytes in the state
}

// awaitsState reports whether k is for an unconfirmed state whose recipient has stayed reachable.
func (k *pendingReceipt) awaitsState() bool {
	return k.peer != nil && k.peer.generation == k.generation
}

// receipts tracks the pending receipts. The queue is ordered by age and has consecutive numbers, so a receipt's number
// gives its position.
type receipts struct {
	queue fifo[*pendingReceipt]
	last  uint64 // highest number issued

	late []*pendingReceipt // receipts for states whose timeout congestion has extended, sorted by number
}

// awaitReceiptLocked registers k and returns the receipt number to put in the envelope.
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

// find returns the pending receipt with the given number, or nil if it is unknown or has expired.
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

// handleReceiptLocked processes a receipt from the remote process p. If p is a new holder of a change, it returns the
// change's callback, which the caller must invoke with p's start id and region after unlocking. Otherwise it returns
// nil.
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
	if it.m == 0 || k.held == nil {
		return nil
	}
	if slices.Contains(k.holders, p.start) || len(k.holders) == maxHolders {
		return nil
	}
	k.holders = append(k.holders, p.start)
	return k.held
}

// confirmStateLocked records that a state reached its recipient. This frees part of the peer's state window, so it
// resumes pushing.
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

// expireReceiptsLocked drops pending receipts that are older than receiptTimeout. Congestion extends the timeout of
// receipts for states.
func (c *Core) expireReceiptsLocked(now time.Time) {
	t := &c.receipts
	for t.queue.len() > 0 && now.Sub((*t.queue.at(0)).issued) >= receiptTimeout {
		if k := t.queue.pop(); k.peer != nil {
			t.late = append(t.late, k)
		}
	}
	t.late = slices.DeleteFunc(t.late, func(k *pendingReceipt) bool {
		if k.awaitsState() && k.peer.waited(k.issued, now) < receiptTimeout {
			return false
		}
		c.expireReceiptLocked(k)
		return true
	})
}

// expireReceiptLocked stops waiting for a receipt. An unconfirmed state is considered lost, so its recipient is marked
// as needing sync.
func (c *Core) expireReceiptLocked(k *pendingReceipt) {
	if k.awaitsState() {
		p := k.peer
		p.inFlight -= k.size
		c.markNeedsSyncLocked(p, "timed out waiting for the peer to confirm a cart")
		c.startPushingLocked(p)
	}
}
