package postgres

import (
	"errors"
	"strings"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/pg"
	"cartd/internal/testutil/pgtest"
)

// sweep is a database with two stores, on which workloads run one at a time.
type sweep struct {
	injector *pgtest.Injector
	writer   *Store // its statements fail
	rival    *Store // never fails; it also reads the results, as a restarted node would
	position store.LogPosition
}

const createFailingCarts = `CREATE TABLE failing (id BYTEA PRIMARY KEY, code TEXT);
	CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$
	DECLARE errcode TEXT := (SELECT code FROM failing WHERE id = NEW.id);
	BEGIN
		IF errcode IS NOT NULL THEN RAISE 'this cart fails' USING ERRCODE = errcode; END IF;
		RETURN NEW;
	END $$;
	CREATE TRIGGER fail BEFORE INSERT ON carts FOR EACH ROW EXECUTE FUNCTION fail()`

func newSweep(t *testing.T, url string) *sweep {
	s := &sweep{injector: pgtest.NewInjector(t, url)}

	s.rival = openWithoutLoops(t, url)
	t.Cleanup(func() { _ = s.rival.Close() })
	s.writer = openWithoutLoops(t, s.injector.URL)
	t.Cleanup(func() { _ = s.writer.Close() })

	execute(t, url, createFailingCarts)
	s.position = readChanges(t, s.rival, nil).Next
	return s
}

// openWithoutLoops opens a store that runs no statements in the background, so that those of a workload can be numbered.
func openWithoutLoops(t *testing.T, url string) *Store {
	s, err := Open(background, url, Options{ConnectTimeout: time.Minute, StatementTimeout: time.Minute, Replicated: true})
	if err != nil {
		t.Fatal(err)
	}

	s.EnableLog()
	s.stop()
	s.running.Wait()
	return s
}

// sweepRun is one run of a workload, on carts of its own.
type sweepRun struct {
	*testing.T
	*sweep

	failAt     int // the number of the statement that fails, from 1; 0 for none
	failure    failure
	statements []string

	carts    map[rules.ID]*cartHistory
	racing   []store.Change // for the rival to save before the writer's next upsert
	unsaved  []store.Change // their commit failed
	withheld []store.Change // the bases of fragments
}

// run runs a workload in which statement failAt fails, checks the results, and returns the writer's statements.
func (s *sweep) run(t *testing.T, workload func(*sweepRun), failAt int, f failure) []string {
	r := &sweepRun{T: t, sweep: s, failAt: failAt, failure: f, carts: make(map[rules.ID]*cartHistory)}
	defer func() {
		if t.Failed() {
			t.Fatalf("with %+v at statement %d of:\n%s", f, failAt, listStatements(r.statements))
		}
	}()

	// Earlier runs must not change this run's statements, as their timeouts or a new connection would.
	s.writer.limit = maxStatementLimit
	s.writer.suspects = make(map[rules.ID]bool)
	r.exec(s.writer.writers, "SELECT")
	r.exec(s.writer.readers, "SELECT")

	workload(r)
	if len(r.statements) < failAt {
		t.Fatal("the workload ended before the fault")
	}

	r.retry()
	r.save(s.rival, r.withheld...)
	r.must(s.rival.Scrub(background))
	r.checkComplete()
	return r.statements
}

func (r *sweepRun) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *sweepRun) exec(p *pg.Pool, statement string, args ...any) {
	r.Helper()
	_, err := p.Exec(background, statement, args...)
	r.must(err)
}

// newCart returns a cart whose id follows those of the run's other carts, so that a batch is always split alike.
func (r *sweepRun) newCart() *basket {
	b := newBasket()
	b.id[0] = byte(len(r.carts))
	r.carts[b.id] = new(cartHistory)
	return b
}

// afterGap returns a change whose base is saved only at the end of the run.
func (r *sweepRun) afterGap(b *basket) store.Change {
	r.withheld = append(r.withheld, deltaOnly(b.add(r, "dates")))
	return deltaOnly(b.add(r, "dates"))
}

// failWrites makes the server reject the carts with an SQLSTATE, until the workload ends.
func (r *sweepRun) failWrites(code string, carts ...*basket) {
	for _, b := range carts {
		r.exec(r.rival.writers, "INSERT INTO failing VALUES ($1, $2)", b.id[:], code)
		r.carts[b.id].failing = true
	}
}

// save commits changes without faults. The proxy's goroutine calls it too.
func (r *sweepRun) save(s *Store, changes ...store.Change) {
	if err := s.Commit(background, changes); err != nil {
		r.Errorf("a commit without faults failed: %v", err)
	}
	for _, c := range changes {
		r.carts[c.ID].recordSaved(c)
	}
}

// saveBeforeUpsert lets the rival save changes after the writer's next commit has read its rows.
func (r *sweepRun) saveBeforeUpsert(changes ...store.Change) { r.racing = changes }

func (r *sweepRun) saveRacing() {
	r.save(r.rival, r.racing...)
	r.racing = nil
}

// chooseFault is called before each of the writer's statements.
func (r *sweepRun) chooseFault(sql string) pgtest.Fault {
	if strings.Contains(sql, ifUnchanged) {
		r.saveRacing()
	}

	r.statements = append(r.statements, sql)
	if len(r.statements) == r.failAt || r.inOutage() {
		return r.failure.Fault
	}
	return pgtest.Fault{}
}

func (r *sweepRun) inOutage() bool { return r.failure.lasting && len(r.statements) >= r.failAt }

// withFaults calls one of the writer's methods.
func (r *sweepRun) withFaults(call func() error) (err error) {
	faultWasAhead := len(r.statements) < r.failAt
	r.injector.During(func() { err = call() }, r.chooseFault)
	r.saveRacing() // if the call ended before its upsert

	select {
	case <-r.writer.breaker.opened:
		r.writer.breaker.close() // in place of the background probe
	default:
	}

	if pg.IsClientTimeout(err) {
		r.Fatalf("a statement hung: %v", err)
	}

	// The store recovers from other single faults by itself.
	diskWasFull := r.failure.Code == diskFull && faultWasAhead && len(r.statements) >= r.failAt
	mustFail := diskWasFull || r.inOutage()
	if mustFail && err == nil {
		r.Fatal("false success: a call succeeded, although its statement failed")
	}
	return err
}

// commit lets the writer commit changes, and checks the database. As in a node, only failed changes are committed again.
func (r *sweepRun) commit(changes ...store.Change) {
	err := r.withFaults(func() error { return r.writer.Commit(background, changes) })

	refused, isRefusal := errors.AsType[store.RefusedError](err)
	allFailed := err != nil && !isRefusal
	if allFailed && !errors.Is(err, store.ErrUnavailable) {
		r.Fatalf("the error permits no retry: %v", err)
	}

	for _, c := range changes {
		cart := r.carts[c.ID]
		switch failed := allFailed || refused.Carts[c.ID] != nil; {
		case !failed:
			cart.recordSaved(c)
		case r.failAt == 0 && !cart.failing:
			r.Fatalf("a healthy cart was not saved: %v", err)
		default:
			cart.recordAttempt(c)
			r.unsaved = append(r.unsaved, c)
		}
	}
	r.check()
}

// fold lets the writer fold fragments, and checks the database.
func (r *sweepRun) fold() {
	err := r.withFaults(func() error { return r.writer.Scrub(background) })
	if r.failAt == 0 {
		r.must(err)
	}
	r.check()
}

// retry ends all faults, and commits the failed changes again.
func (r *sweepRun) retry() {
	r.exec(r.rival.writers, "DELETE FROM failing")
	if r.failure.crash {
		r.must(r.writer.Close())
		r.writer = openWithoutLoops(r.T, r.injector.URL)
	}

	// A broken connection keeps its locks until the server notices, and a slow cart with a locked row is rejected.
	r.exec(r.rival.writers, lockRows, bytesOf(r.ids()))

	r.save(r.writer, r.unsaved...)
	r.check()
}
