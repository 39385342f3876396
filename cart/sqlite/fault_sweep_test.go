package sqlite

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"cartd/cart/store"
	"cartd/internal/testutil"
)

var faultModes = []faultMode{
	{name: "full-once", diskFull: true},
	{name: "full-always", diskFull: true, persistent: true},
	{name: "error-once"},
	{name: "error-always", persistent: true},
	{name: "error-after-commit", applied: true},
}

// TestFaultSweep fails each operation of a workload in turn. The workload continues up to its next restart, and the store
// must then recover from a crash.
func TestFaultSweep(t *testing.T) {
	usual := zeros
	zeros = zeros[:512] // keeps the files small
	t.Cleanup(func() { zeros = usual })

	empty := t.TempDir()
	closeStore(t, open(t, empty))
	trace := traceWorkload(t, empty)

	for _, mode := range faultModes {
		for i, op := range trace {
			for _, kind := range crashesToTry(mode, trace, i) {
				t.Run(fmt.Sprintf("%s/%d-%s/%s", mode.name, i+1, op, kind), func(t *testing.T) {
					w := newWorkload(t, empty)
					w.faults = injector{faultMode: mode, failAt: i + 1}
					w.run()
					if !w.faults.fired || !slices.Equal(w.faults.trace[:i+1], trace[:i+1]) {
						t.Fatalf("the fault missed its operation: got %v, want %v", w.faults.trace, trace[:i+1])
					}

					w.crash(kind)
					w.checkRecovery()
				})
			}
		}
	}
}

// crashesToTry returns the crashes that should follow a fault of trace[i], each in a run of its own.
func crashesToTry(mode faultMode, trace []operation, i int) []crashKind {
	op := trace[i]
	switch {
	case mode.applied && op != opCommit:
		return nil
	case testutil.FullSize():
		return crashKinds
	}

	// At the small size, each mode fails each kind of operation. Single faults are tried throughout, except for I/O errors of
	// statements, which differ from a full disk only in backgroundError.
	isLastOfKind := !slices.Contains(trace[i+1:], op)
	hasOwnPath := mode.diskFull || slices.Contains(fileOperations, op)
	triedThroughout := hasOwnPath && !mode.persistent
	switch {
	case !isLastOfKind && !triedThroughout:
		return nil
	case op == opSync && !mode.diskFull: // the next process must sync the frame that it finds in the page cache
		return []crashKind{killProcess}
	default:
		return []crashKind{crashKinds[i%len(crashKinds)]}
	}
}

// traceWorkload runs the workload without a fault, and returns its operations.
func traceWorkload(t *testing.T, empty string) []operation {
	w := newWorkload(t, empty)
	w.run()
	trace := w.faults.trace
	w.crash(dropUnsynced)
	w.checkRecovery()

	for _, op := range slices.Concat(fileOperations, roundStatements) {
		if !slices.Contains(trace, op) {
			t.Fatalf("the workload has no operation %q", op)
		}
	}
	return trace
}

// workload takes a store through rotations, a gap, an erasure, a replay, a scrub and a shutdown.
type workload struct {
	*rig
	busy, gapped, erased *basket
	withheld             []store.Change // the changes that close the gap
}

// newWorkload prepares a workload on a copy of the store in the directory empty.
func newWorkload(t *testing.T, empty string) *workload {
	r := newRig(t, t.TempDir())
	copyDatabase(t, r.dir, empty)
	return &workload{rig: r, busy: r.newCart(), gapped: r.newCart(), erased: r.newCart()}
}

func (w *workload) run() {
	w.runFirstProcess()
	if !w.faults.fired {
		w.crash(killProcess)
		w.runSecondProcess()
	}
}

func (w *workload) runFirstProcess() {
	w.step("open", w.open(Options{}))
	if w.store == nil {
		return
	}
	t, s := w.t, w.store

	w.step("the first commit", w.commit(w.busy.add(t, "apples"), w.gapped.add(t, "apples"), w.erased.add(t, "apples")))
	w.step("the first round", s.round())
	w.reached("a rotation", s.journal.active == 1)

	w.withheld = []store.Change{deltaOnly(w.gapped.add(t, "pears"))}
	w.step("a commit with a gap", w.commit(w.busy.add(t, "apples"), deltaOnly(w.gapped.add(t, "pears"))))
	w.step("a round with a concurrent commit", w.roundWithCommit())
	w.reached("a gap", slices.Contains(s.Incomplete(), w.gapped.id))
	w.reached("a commit during a round", s.isPending(w.busy.id))
	w.reached("the reuse of a file", s.journal.active == 0)

	late := w.erased.add(t, "pears")
	w.step("the erasure", w.commit(w.erased.erase()))
	_, _, err := s.rotateJournal()
	w.step("the start of a round", err)
	w.step("a write to the erased cart", w.commit(late, deltaOnly(w.busy.add(t, "apples"))))
}

func (w *workload) runSecondProcess() {
	w.step("the restart", w.open(Options{JournalBytes: 1})) // each round now truncates the file that it releases
	if w.store == nil {
		return
	}
	t, s := w.t, w.store
	w.reached("a replay of the table and both files", s.Stats().JournalBatches == 4)

	w.step("a commit after the replay", w.commit(w.busy.remove(t, "apples")))
	w.step("the scrub", s.Scrub(background))
	w.reached("a stored erasure", s.Enqueued(store.ErasureQueue) == 1)

	w.step("a commit that closes the gap", w.commit(w.withheld...))
	w.step("close", w.close())
}

// roundWithCommit runs a round, and changes a cart while the round is writing its snapshot.
func (w *workload) roundWithCommit() error {
	var commitErr error
	w.faults.beforeCommit = func() { commitErr = w.commit(w.busy.add(w.t, "apples")) }
	err := w.store.round()
	w.faults.beforeCommit = nil
	return errors.Join(err, commitErr)
}

// reached checks that the workload does what it is meant to do, unless a fault has interfered.
func (w *workload) reached(goal string, ok bool) {
	w.t.Helper()
	if !ok && !w.faults.fired {
		w.t.Fatalf("the workload did not reach %s", goal)
	}
}

// step checks the result of a step, and the store after it.
func (w *workload) step(name string, err error) {
	w.t.Helper()
	faults := &w.faults
	if !faults.fired {
		w.must(name, err)
	}
	if faults.mustReport && err == nil {
		w.t.Fatalf("%s succeeded despite a fault", name)
	}
	faults.mustReport = false

	beforeFault := len(faults.trace) < faults.failAt // the run without a fault has checked this state
	if w.store == nil || beforeFault {
		return
	}

	if failed := w.store.Err() != nil; failed != faults.fatal {
		w.t.Fatalf("after %s: Err = %v, want a failed store: %t", name, w.store.Err(), faults.fatal)
	}
	if err != nil && !faults.fatal && !errors.Is(err, store.ErrUnavailable) {
		w.t.Fatalf("%s: got %v, want %v", name, err, store.ErrUnavailable)
	}
	w.check(name)
}

// checkRecovery reopens the store after a crash, and checks that it saves both retried and new changes.
func (w *workload) checkRecovery() {
	w.reopen()

	// The new cart distinguishes this batch from a failed one with the same number. Closing the gap shows whether the delta
	// behind it has survived.
	w.step("the retry", w.commit(append(w.withheld, w.newCart().add(w.t, "plums"))...))
	w.step("the last round", w.store.round())
	if stats := w.store.Stats(); stats.Pending != 0 || stats.JournalBatches != 0 {
		w.t.Errorf("the last round left unsaved changes: %+v", stats)
	}

	want := 0
	if w.erased.state.Erased {
		want = 1
	}
	queued, err := w.store.Queued(background, store.ErasureQueue, 0, 10)
	if err != nil || len(queued) != want {
		w.t.Errorf("the erasure queue has %d entries, want %d; %v", len(queued), want, err)
	}
}
