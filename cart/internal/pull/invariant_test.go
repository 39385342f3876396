package pull

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/crdt"
	"cartd/internal/base/slots"
	"cartd/internal/testutil"
)

// checkInvariant checks the invariant in the package's documentation. The stores must not change meanwhile.
func checkInvariant(t *testing.T, local *fakeStore, us *remote, history []string) {
	t.Helper()
	p, here, there := local.progress(), local.backup(), us.backup()
	var checked uint64
	var continues bool
	us.locked(func() { checked, continues = us.numberLocked(p.position) })
	if !continues { // a full pass is due
		return
	}
	for id, state := range there.carts {
		logged := slices.ContainsFunc(there.log, func(e logEntry) bool { return e.ID == id && e.number > checked })
		passed := !p.passing || compareIDs(id, p.after) <= 0
		if !covers(here.carts[id], state) && !logged && passed && !p.rejected.has(slots.Of(id)) {
			t.Fatalf("no pull will find cart %v after %q", id, history)
		}
	}
}

func TestInvariantHoldsUnderFailures(t *testing.T) {
	for _, seed := range testutil.Seeds(t, testutil.InDefaultTier(3, 12)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runFailures(t, seed) })
		})
	}
}

func runFailures(t *testing.T, seed uint64) {
	const carts = 300
	random, losses := rand.New(rand.NewPCG(seed, 0)), rand.New(rand.NewPCG(seed, 1))
	local, us := newStore(), newRemote()
	us.fill(carts/2, 0)
	us.rate, us.lose = 20_000, func() bool { return losses.IntN(8) == 0 }
	remotes := map[string]*remote{"us": us}
	nodes := []*node{startNode(t, local, remotes), startNode(t, local, remotes)}
	here, there := local.backup(), us.backup()
	replica := crdt.ReplicaID(2) // a new one for each event, since a rollback must not lead to a reused dot
	edit := func(s *fakeStore) {
		for range 1 + random.IntN(20) {
			replica++
			s.edit(random.IntN(1+random.IntN(carts)), replica)
		}
	}
	actions := []struct {
		name   string
		weight int
		do     func()
	}{
		{"remote writes", 30, func() { edit(us.fakeStore) }},
		{"local writes", 5, func() { edit(local) }},
		{"remote erasure", 2, func() { us.put(cartID(random.IntN(carts)), &crdt.State{Erased: true}) }},
		{"loss", 4, func() { us.locked(func() { us.losses++ }) }},
		{"local backup", 8, func() { here = local.backup() }},
		{"local failover", 3, func() { local.failOver(here) }},
		{"local restore", 3, func() { local.restore(here) }},
		{"local store emptied", 1, local.empty},
		{"remote backup", 8, func() { there = us.backup() }},
		{"remote failover", 3, func() { us.failOver(there) }},
		{"remote store emptied", 1, us.empty},
		{"rejections", 6, func() {
			local.locked(func() {
				clear(local.rejected)
				for range random.IntN(40) {
					local.rejected[cartID(random.IntN(1+random.IntN(carts)))] = true
				}
			})
		}},
		{"trim", 2, us.trim},
		{"outage", 4, func() { local.locked(func() { local.down = random.IntN(4) == 0 }) }},
		{"partition", 4, func() { us.locked(func() { us.unreachable = random.IntN(4) == 0 }) }},
		{"election", 6, func() {
			for _, n := range nodes {
				n.locked(func() { n.follower = random.IntN(3) == 0 })
			}
		}},
	}
	var choices []int
	for i, a := range actions {
		choices = append(choices, slices.Repeat([]int{i}, a.weight)...)
	}
	var history []string
	for range 100 {
		a := actions[choices[random.IntN(len(choices))]]
		a.do()
		history = append(history, a.name)
		synctest.Sleep(time.Duration(random.Int64N(int64(5*time.Millisecond) << random.IntN(13)))) // often within a step
		checkInvariant(t, local, us, history)
	}

	local.locked(func() { local.down, local.rejected = false, nil })
	us.locked(func() { us.unreachable = false })
	for i, n := range nodes {
		n.locked(func() { n.follower = i > 0 })
	}
	synctest.Sleep(maxRejectedDelay + time.Minute)
	nodes[0].awaitCurrent(t, "us")
	assertCovers(t, local, us)
}
