package sqlite

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// rig runs a store on a faulty disk, and compares its carts with the commits that it has acknowledged.
type rig struct {
	t      *testing.T
	dir    string
	faults injector
	files  [2]diskFile
	store  *Store // nil while no store is open

	carts        []rules.ID
	acknowledged []store.Change
	backlog      []store.Change // changes whose commits failed
	uncertain    []store.Change // the batch of a fatal commit, which a restart may or may not find
}

func newRig(t *testing.T, dir string) *rig {
	r := &rig{t: t, dir: dir}
	t.Cleanup(r.kill)
	return r
}

// openRig returns a rig with a new, open store.
func openRig(t *testing.T) *rig {
	t.Helper()
	r := newRig(t, t.TempDir())
	r.must("open", r.open(Options{}))
	return r
}

// newCart returns a cart that the checks include. Ids ascend, so that each run writes the rows in the same order.
func (r *rig) newCart() *basket {
	b := newBasket()
	b.id[0] = byte(len(r.carts))
	r.carts = append(r.carts, b.id)
	return b
}

// open is like Open, but starts no background goroutine, so that the order of operations is fixed.
func (r *rig) open(opts Options) error {
	s := newStore(opts.withDefaults())
	s.wrapFile = r.wrapFile
	s.hurried.Add(1)
	close(s.done)
	if err := s.open(background, r.dir); err != nil {
		return errors.Join(err, s.release())
	}

	r.store = s
	exec(r.t, s.writer.conn, "PRAGMA synchronous = off") // the simulated crashes keep all committed transactions
	interceptStatements(r.t, s.writer, &r.faults)
	return nil
}

func (r *rig) wrapFile(opened *os.File) file {
	f := &r.files[0]
	if opened.Name() == journalName(r.dir, 1) {
		f = &r.files[1]
	}

	f.File = opened
	f.faults = &r.faults
	return f
}

// commit commits the backlog and then changes, in one batch, as the service does.
func (r *rig) commit(changes ...store.Change) error {
	r.t.Helper()
	hadFailed := r.faults.fatal
	batch := slices.Concat(r.backlog, changes)
	err := r.store.Commit(background, batch)
	if err != nil {
		r.backlog = batch
		if !hadFailed && !errors.Is(err, store.ErrUnavailable) {
			r.uncertain = batch
		}
		return err
	}

	if r.faults.fatal {
		r.t.Error("a commit succeeded after a fatal fault")
	}
	r.backlog = nil
	r.acknowledged = append(r.acknowledged, batch...)
	return nil
}

func (r *rig) close() error {
	s := r.store
	r.store = nil
	return s.Close()
}

// kill closes the store's files without a round or a checkpoint.
func (r *rig) kill() {
	if r.store != nil {
		_ = r.store.fail("the process", errors.New("killed"))
		r.must("kill", r.store.release())
		r.store = nil
	}
}

func (r *rig) crash(kind crashKind) {
	r.kill()
	for i := range r.files {
		r.must("crash", r.files[i].crash(kind))
	}
}

// reopen ends all faults, opens the store after a crash and checks it.
func (r *rig) reopen() {
	r.t.Helper()
	r.faults = injector{}
	r.must("reopen", r.open(Options{}))

	// If the store serves the uncertain batch, new changes may depend on it, so it must be durable from now on.
	if r.compare(r.store, r.acknowledged) != nil {
		r.must("reopen", r.compareRecovered(r.store))
		r.acknowledged = append(r.acknowledged, r.uncertain...)
	}
	r.check("reopen")
}

// check checks the carts of the open store, and those that each kind of crash would leave.
func (r *rig) check(after string) {
	r.t.Helper()
	r.must("after "+after, r.compare(r.store, r.acknowledged))

	seen := make(map[[2]string]bool)
	for _, kind := range crashKinds {
		var contents [2]fileContent
		var valid [2]string
		for i := range contents {
			contents[i] = parseJournal(r.files[i].contentAfter(kind))
			valid[i] = string(contents[i].written) + string(contents[i].damagedPrefix)
		}

		if !seen[valid] {
			seen[valid] = true
			r.must(fmt.Sprintf("crash (%s) after %s", kind, after), r.compareReplayed(contents))
		}
	}
}

// compareReplayed replays journal files over the open store's database. Unlike a restart, this is cheap enough to follow
// every step, before a later round can repair a loss.
func (r *rig) compareReplayed(contents [2]fileContent) error {
	found := make(folds)
	covered, _, err := found.readTable(background, r.store.readers)
	if err != nil {
		return err
	}

	batches, err := uncovered(contents, covered)
	if err != nil {
		return err
	}
	for _, f := range batches {
		if err := found.add(f.batch); err != nil {
			return err
		}
	}

	replayed := newStore(r.store.opts)
	replayed.load = r.store.load
	replayed.pending = found.pending()
	return r.compareRecovered(replayed)
}

// compareRecovered returns an error unless s has the acknowledged changes, and either all or none of the uncertain batch.
func (r *rig) compareRecovered(s *Store) error {
	err := r.compare(s, r.acknowledged)
	if err != nil && r.compare(s, slices.Concat(r.acknowledged, r.uncertain)) == nil {
		return nil
	}
	return err
}

// compare returns an error unless each cart equals the join of its changes. A lost change, a change that counts twice and a
// cart that returns from erasure all make a difference.
func (r *rig) compare(s *Store, changes []store.Change) error {
	for i, id := range r.carts {
		got, err := s.Load(background, id)
		if err != nil && !errors.Is(err, rules.ErrNotFound) {
			return err
		}

		own := slices.DeleteFunc(slices.Clone(changes), func(c store.Change) bool { return c.ID != id })
		if want := joined(own); !same(got, want) {
			return fmt.Errorf("cart %d differs from its acknowledged changes:\n got %+v\nwant %+v", i, got, want)
		}
	}
	return nil
}

func (r *rig) must(doing string, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%s: %v", doing, err)
	}
}
