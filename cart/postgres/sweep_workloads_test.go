package postgres

import (
	"cartd/cart/store"
	"cartd/crdt"
)

// workloads are short, because a sweep runs each one again for every statement that it has.
var workloads = []struct {
	name  string
	run   func(*sweepRun)
	needs []string // parts of the statements that a run without faults must reach
}{
	{"chunks", commitInSeveralStatements, []string{selectRows, ifUnchanged}},
	{"repetition", repeatSavedChanges, []string{selectRows}},
	{"conflict", conflictWithRival, []string{lockRows, "commit"}},
	{"fragments", saveOutOfOrder, []string{insertFragments, selectFragmented, deleteFragments}},
	{"race", loseRaceWhileFolding, []string{lockRows, insertFragments, deleteFragments}},
	{"erasure", eraseDuringWrites, []string{lockRows, erasureID, deleteFragments}},
	{"rejection", commitWithRejectedCart, []string{"lock_timeout", "rollback"}},
	{"lock", commitWithLockedRow, []string{"pg_terminate_backend", selectLocked}},
	{"timeouts", commitWithSlowCarts, []string{selectLocked}},
}

// fork returns another replica of the cart, which sees none of b's later changes.
func (b *basket) fork() *basket { return &basket{b.id, b.replica + 1, b.state} }

func markedNew(c store.Change) store.Change {
	c.New = true
	return c
}

func commitInSeveralStatements(r *sweepRun) {
	created, cached, uncached := r.newCart(), r.newCart(), r.newCart()
	r.save(r.writer, cached.add(r, "apples"))
	r.save(r.rival, uncached.add(r, "apples"))
	concurrent := cached.fork()

	r.writer.limit.carts = 1
	r.commit(
		markedNew(created.add(r, "apples")),
		cached.add(r, "apples"),
		concurrent.add(r, "pears"),
		deltaOnly(uncached.add(r, "apples")),
	)

	// The writer has both rows cached, but neither state is enough to replace its row.
	unseen := deltaOnly(created.fork().add(r, "pears"))
	r.commit(cached.add(r, "plums"), created.add(r, "plums"), unseen)
}

func repeatSavedChanges(r *sweepRun) {
	b := r.newCart()
	first, second := b.add(r, "apples"), b.add(r, "apples")
	r.save(r.rival, second)

	r.commit(first, deltaOnly(second))
}

func conflictWithRival(r *sweepRun) {
	contested, createdTwice, uncontested := r.newCart(), r.newCart(), r.newCart()
	r.save(r.writer, contested.add(r, "apples"), uncontested.add(r, "apples"))
	r.save(r.rival, contested.fork().add(r, "pears"), markedNew(createdTwice.fork().add(r, "pears")))

	r.commit(contested.add(r, "apples"), markedNew(createdTwice.add(r, "apples")), uncontested.add(r, "apples"))
	r.commit(contested.remove(r, "apples"))
}

func saveOutOfOrder(r *sweepRun) {
	cached, unsaved := r.newCart(), r.newCart()
	r.save(r.writer, cached.add(r, "apples"))
	cachedBase, unsavedBase := cached.add(r, "pears"), deltaOnly(unsaved.add(r, "pears"))
	r.commit(deltaOnly(cached.add(r, "pears")), deltaOnly(unsaved.add(r, "pears")), r.afterGap(unsaved))

	r.commit(cachedBase, unsavedBase) // does not read the cached row's fragment
	r.fold()
}

func loseRaceWhileFolding(r *sweepRun) {
	b := r.newCart()
	r.save(r.rival, b.add(r, "apples"))
	rivals := b.fork()
	base := deltaOnly(b.add(r, "pears"))
	r.save(r.writer, deltaOnly(b.add(r, "pears")))

	// The rival has the row cached, so its snapshot omits the fragment that the writer is about to fold.
	r.saveBeforeUpsert(rivals.add(r, "figs"))
	r.commit(base, r.afterGap(b))
}

func eraseDuringWrites(r *sweepRun) {
	erased, erasedByRival, kept := r.newCart(), r.newCart(), r.newCart()
	r.save(r.writer, erased.add(r, "apples"), erasedByRival.add(r, "apples"), kept.add(r, "apples"))
	rivals := erased.fork()
	r.save(r.rival, r.afterGap(erased), r.afterGap(kept))

	tombstone := crdt.State{Erased: true}
	r.saveBeforeUpsert(rivals.add(r, "figs"), store.Change{ID: erasedByRival.id, Delta: &crdt.Delta{State: tombstone}})
	r.commit(store.Change{ID: erased.id, State: &tombstone}, erasedByRival.add(r, "pears"))

	r.save(r.rival, rivals.add(r, "figs"))
	r.commit(erased.add(r, "plums"), r.afterGap(erasedByRival))
}

func commitWithRejectedCart(r *sweepRun) {
	first, rejected, last := r.newCart(), r.newCart(), r.newCart()
	r.failWrites(checkViolation, rejected)

	r.commit(markedNew(first.add(r, "apples")), markedNew(rejected.add(r, "apples")), markedNew(last.add(r, "apples")))
}

func commitWithLockedRow(r *sweepRun) {
	locked, free := r.newCart(), r.newCart()
	r.save(r.writer, locked.add(r, "apples"), free.add(r, "apples"))
	r.failWrites(lockNotAvailable, locked) // saves the wait for a real timeout

	tx, err := r.rival.readers.Pool.Begin(background) // without the limit on idle time
	r.must(err)
	defer func() { r.must(tx.Rollback(background)) }()
	_, err = tx.Exec(background, lockRows, [][]byte{locked.id[:]})
	r.must(err)

	r.commit(locked.add(r, "apples"), free.add(r, "apples"))
}

// commitWithSlowCarts starts from the state that earlier timeouts leave in a store.
func commitWithSlowCarts(r *sweepRun) {
	suspect, slow, alsoSlow := r.newCart(), r.newCart(), r.newCart()
	r.failWrites(queryCanceled, slow, alsoSlow)
	r.writer.suspects[suspect.id] = true
	r.writer.slow[slow.id] = true
	r.writer.slow[alsoSlow.id] = true

	r.commit(markedNew(suspect.add(r, "apples")), markedNew(slow.add(r, "apples")), markedNew(alsoSlow.add(r, "apples")))
}
