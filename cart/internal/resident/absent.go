package resident

import (
	"context"
	"slices"

	"cartd/cart/internal/sched"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
)

// Absent returns those of a customer's cart ids for which [Table.Acquire] would find no cart; see [MayCreate]. It queries a
// shared store at most twice, whereas Acquire does so twice for each missing cart.
//
// It is only a shortcut: it leaves out every id that is in doubt, and all ids if the store is local, emptied or failing. The caller
// must acquire the ids that are left out, which also yields the proper error.
func (t *Table) Absent(ctx context.Context, ids []rules.ID) []rules.ID {
	if !t.Mode.SharesStore() || t.Store.Failing() {
		return nil
	}
	ids = slices.DeleteFunc(slices.Clone(ids), t.hasTrace)
	if !t.Mode.Clustered() {
		return t.Store.Absent(ctx, ids)
	}
	if len(ids) == 0 || t.Store.StandbyIsFaster(ctx, ids[0]) {
		return nil
	}

	// The first query keeps the peers from sending carts that the store has. The second finds a cart that a peer has saved
	// and dropped in between.
	ids = t.Store.Absent(ctx, ids)
	ids = t.absentFromCopies(ctx, ids)
	return t.Store.Absent(ctx, ids)
}

// absentFromCopies returns the ids that neither this node nor another copy has, among those that the store lacks. As in a load,
// a node that does not respond does not count.
func (t *Table) absentFromCopies(ctx context.Context, ids []rules.ID) (absent []rules.ID) {
	lacking := make([]bool, len(ids))
	sched.ForEach(t.Scheduler, sched.FanOut, len(ids), func(i int) {
		if ctx.Err() != nil {
			return
		}
		id := ids[i]
		f := found{err: rules.ErrNotFound}
		t.consultCopies(ctx, &f, id, source.ForCustomer, t.shard(id).owns(id))
		lacking[i] = len(f.peers) == 0 && !f.inFragments
	})

	for i, id := range ids {
		if lacking[i] && !t.hasTrace(id) { // a peer may have handed the cart over to this node meanwhile
			absent = append(absent, id)
		}
	}
	return absent
}

// hasTrace reports whether this node holds any part of a cart, may be creating it, or has reason to doubt the store about it.
func (t *Table) hasTrace(id rules.ID) bool {
	return t.shard(id).holdsOrLoads(id) || t.mayHaveLost(id)
}

func (sh *shard) holdsOrLoads(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.inMemoryLocked(id) || sh.loads[id] != nil || len(sh.retainedPartsLocked(id)) > 0
}
