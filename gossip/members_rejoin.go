package gossip

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"cartd/internal/base/retry"
)

const (
	rejoinEvery   = 15 * time.Second // interval of the regular rounds
	rejoinFirst   = time.Second      // first interval of a process that has met no member; it doubles each round
	quickRetry    = time.Second      // interval of the quick retries of a lost address
	quickRetryFor = time.Minute      // time after the loss from which that interval doubles
	lostFor       = 24 * time.Hour   // how long a lost address is remembered
	maxLost       = 64               // how many lost addresses are remembered
)

// Rejoin decides which gossip addresses to join, and when. It is needed because memberlist stops probing a dead member and
// eventually forgets it, so the two sides of a partition would never find each other again.
//
// A regular round is due every 15 s. It covers the seeds and the last 64 addresses that were lost within 24 hours, unless a member
// is alive there. Until the process has met a member, the interval starts at 1 s and doubles.
//
// So that a short partition heals quickly, a lost address also gets quick retries: one immediately, then one per second for a
// minute, and the last ones 2, 4 and 8 s apart. All intervals vary by 10%.
//
// A Rejoin is not safe for concurrent use.
type Rejoin struct {
	self  string
	seeds []string // passed to NewRejoin
	named []string // passed to Name, without those in seeds
	rand  *rand.Rand

	// alive counts the live processes at each address. A restarted process appears before its predecessor is declared dead.
	alive   map[string]int
	lost    map[string]*lostAddr
	again   []string      // passed to retry since the last call of Due
	next    time.Time     // time of the next regular round
	backoff retry.Backoff // intervals of the regular rounds
}

// lostAddr is the retry schedule of an address whose last member was lost.
type lostAddr struct {
	since   time.Time
	quick   bool      // quick retries remain
	next    time.Time // time of the next quick retry
	backoff retry.Backoff
}

// NewRejoin returns a Rejoin for the process with the gossip address self. It draws its jitter from r.
func NewRejoin(self string, seeds []string, r *rand.Rand) *Rejoin {
	return &Rejoin{
		self:    self,
		seeds:   seeds,
		rand:    r,
		alive:   make(map[string]int),
		lost:    make(map[string]*lostAddr),
		backoff: retry.Backoff{Min: rejoinFirst, Max: rejoinEvery},
	}
}

// Name sets extra seeds, replacing those of the previous call. If one of them is new and no member is alive, the next round is
// due immediately.
func (r *Rejoin) Name(addrs []string) {
	before := r.named
	r.named = slices.DeleteFunc(slices.Clone(addrs), func(addr string) bool { return slices.Contains(r.seeds, addr) })
	isNew := func(addr string) bool { return !slices.Contains(before, addr) }
	if len(r.alive) == 0 && slices.ContainsFunc(r.named, isNew) {
		r.next = time.Time{}
		r.backoff = retry.Backoff{Min: rejoinFirst, Max: rejoinEvery}
	}
}

// Alive records that a process at addr has become a member.
func (r *Rejoin) Alive(addr string) {
	r.alive[addr]++
	delete(r.lost, addr)
	r.backoff.Min = rejoinEvery
}

// Left records that a member at addr is gone. Unlike [Rejoin.Lost], it schedules no attempts to find the member again.
func (r *Rejoin) Left(addr string) {
	r.alive[addr]--
	if r.alive[addr] <= 0 {
		delete(r.alive, addr)
	}
}

// Lost records that a member at addr is gone. Unless another member is alive there, addr is due immediately.
func (r *Rejoin) Lost(addr string, now time.Time) {
	r.Left(addr)
	if !r.Missing(addr) {
		return
	}
	r.lost[addr] = &lostAddr{since: now, quick: true, next: now, backoff: retry.Backoff{Min: 2 * quickRetry, Max: rejoinEvery}}
	if len(r.lost) > maxLost {
		delete(r.lost, r.longestLost())
	}
}

func (r *Rejoin) longestLost() (addr string) {
	for a, l := range r.lost {
		if addr == "" || cmp.Or(l.since.Compare(r.lost[addr].since), cmp.Compare(a, addr)) < 0 {
			addr = a
		}
	}
	return addr
}

// hasQuickRetries reports whether addr was lost so recently that it still gets quick retries.
func (r *Rejoin) hasQuickRetries(addr string) bool { return r.lost[addr] != nil && r.lost[addr].quick }

// stopQuickRetries leaves addr to the regular rounds.
func (r *Rejoin) stopQuickRetries(addr string) {
	if l := r.lost[addr]; l != nil {
		l.quick = false
	}
}

// retry makes a seed due once, without changing the schedule of the regular rounds.
func (r *Rejoin) retry(seed string) { r.again = append(r.again, seed) }

// Missing reports whether addr belongs to neither this process nor a live member.
func (r *Rejoin) Missing(addr string) bool { return addr != r.self && r.alive[addr] == 0 }

// Due returns the addresses to join now, if any, and advances the schedule. Call it several times per second.
func (r *Rejoin) Due(now time.Time) (addrs []string) {
	lost := r.lostAddrs(now)
	retries := append(r.dueRetries(lost, now), r.again...)
	r.again = nil
	if now.Before(r.next) {
		return retries
	}
	r.next = now.Add(r.jitter(r.backoff.Next()))
	seeds := slices.Concat(r.seeds, r.named)
	for _, seed := range seeds {
		if r.Missing(seed) {
			addrs = append(addrs, seed)
		}
	}
	return append(addrs, slices.DeleteFunc(lost, func(addr string) bool { return slices.Contains(seeds, addr) })...)
}

// dueRetries returns the addresses in lost whose quick retry is due, and schedules their next one.
func (r *Rejoin) dueRetries(lost []string, now time.Time) (addrs []string) {
	for _, addr := range lost {
		l := r.lost[addr]
		if !l.quick || now.Before(l.next) {
			continue
		}
		delay := quickRetry
		if now.Sub(l.since) >= quickRetryFor {
			delay = l.backoff.Next()
		}
		l.quick = delay < rejoinEvery
		l.next = now.Add(r.jitter(delay))
		addrs = append(addrs, addr)
	}
	return addrs
}

// jitter varies d by up to 10%, so that nodes that were cut off together do not retry in lockstep.
func (r *Rejoin) jitter(d time.Duration) time.Duration {
	return d*9/10 + time.Duration(r.rand.Int64N(int64(d/5)))
}

// lostAddrs forgets the addresses that have been lost for lostFor and returns the others, most recently lost first.
func (r *Rejoin) lostAddrs(now time.Time) (addrs []string) {
	for addr, l := range r.lost {
		if now.Sub(l.since) >= lostFor {
			delete(r.lost, addr)
		} else {
			addrs = append(addrs, addr)
		}
	}
	slices.SortFunc(addrs, func(a, b string) int {
		return cmp.Or(r.lost[b].since.Compare(r.lost[a].since), cmp.Compare(a, b))
	})
	return addrs
}
