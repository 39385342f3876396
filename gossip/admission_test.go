package gossip

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/gossip/internal/samedb"
	"cartd/gossip/replication"
	"cartd/internal/testutil"
)

// fakeDatabase holds probes.
type fakeDatabase struct {
	probes    sync.Map
	down      atomic.Bool
	publisher atomic.Pointer[fakeDatabase] // if not nil, its probes are replicated to this database at once
}

func (db *fakeDatabase) has(probe int64) bool {
	if _, found := db.probes.Load(probe); found {
		return true
	}
	publisher := db.publisher.Load()
	return publisher != nil && publisher.has(probe)
}

// databaseURL is a node's way to a database, which a test can redirect.
type databaseURL struct{ atomic.Pointer[fakeDatabase] }

func (u *databaseURL) WriteProbe(_ context.Context, value int64) error {
	if u.Load().down.Load() {
		return errors.New("connection refused")
	}
	u.Load().probes.Store(value, true)
	return nil
}

func (u *databaseURL) FindProbes(_ context.Context, own, other int64) (hasOwn, hasOther bool, err error) {
	return u.Load().has(own), u.Load().has(other), nil
}

func (n testNode) redirect(to *fakeDatabase) { n.o.Database.(*databaseURL).Store(to) }

func (n testNode) isRefused() bool { return n.Databases().RefusedBy != "" }

// twoDatabases is a network on which nodes use the right or the wrong database.
type twoDatabases struct {
	t            *testing.T
	network      *memoryNetwork
	right, wrong *fakeDatabase
}

func withTwoDatabases(t *testing.T, test func(*testing.T, twoDatabases)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // memberlist does not wait for probes in flight
		test(t, twoDatabases{t, newMemoryNetwork(), new(fakeDatabase), new(fakeDatabase)})
	})
}

// options configures the node at 10.0.0.host. Without a database, it has a local store.
func (w twoDatabases) options(host int, db *fakeDatabase, state replication.MemberState, seeds ...int) Options {
	o := Options{Network: w.network.host(fmt.Sprint("10.0.0.", host)), Member: replication.Member{State: state}}
	for _, seed := range seeds {
		o.Join = append(o.Join, fmt.Sprintf("10.0.0.%d:7946", seed))
	}
	if db != nil {
		url := new(databaseURL)
		url.Store(db)
		o.Database = url
	}
	return o
}

func (w twoDatabases) newcomer(host int, db *fakeDatabase, seeds ...int) testNode {
	return start(w.t, w.options(host, db, replication.Joining, seeds...))
}

func (w twoDatabases) established(host int, db *fakeDatabase, seeds ...int) testNode {
	n := start(w.t, w.options(host, db, replication.Active, seeds...))
	synctest.Sleep(time.Second)
	return n
}

// nextComparison is long enough for a comparison to be repeated, and for its result to take effect.
const nextComparison = samedb.RetryEvery + 2*time.Second

func TestAdmissionRefusesAnotherDatabase(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		a, b := w.established(1, w.right), w.established(2, w.right, 1)
		stray := w.newcomer(3, w.wrong, 1)
		synctest.Sleep(time.Second)
		expect(t, "refused", stray.isRefused(), true)
		expect(t, "reported", len(a.Databases().Different), 1)

		w.right.down.Store(true)
		synctest.Sleep(2 * samedb.RefusalLasts)
		expect(t, "refused during an outage", stray.isRefused(), true)
		expect(t, "apart", linked(a, b) && linked(stray), true)

		w.right.down.Store(false)
		stray.redirect(w.right)
		synctest.Sleep(nextComparison)
		expect(t, "linked with the right database", linked(a, b, stray), true)
		expect(t, "report", stray.Databases(), DatabaseReport{})
	})
}

func TestAdmissionAtAReusedAddress(t *testing.T) {
	for name, end := range map[string]func(testNode) error{
		"stopped": func(n testNode) error { return n.Stop(context.Background()) },
		"killed":  testNode.Close,
	} {
		t.Run(name, func(t *testing.T) {
			withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
				a, b := w.established(1, w.right), w.established(2, w.right, 1)
				_ = end(w.established(3, w.right, 1))
				staging := w.newcomer(3, w.wrong, 9)
				synctest.Sleep(time.Minute)
				expect(t, "apart", linked(a, b) && linked(staging), true)
				expect(t, "kept from serving by nodes that are not its seeds", staging.isRefused(), false)
				staging.SetState(replication.Active)
				synctest.Sleep(nextComparison)
				expect(t, "differences", a.Databases().Different, []OtherDatabase{{Name: staging.Status().Self.Name, Unrelated: true}})

				w.wrong.down.Store(true)
				second := w.established(4, w.wrong, 3)
				_ = staging.Stop(t.Context())
				staging = w.established(3, w.wrong, 4)
				synctest.Sleep(time.Minute)
				expect(t, "apart after starts during an outage", linked(a, b) && linked(staging, second), true)
				expect(t, "report", a.Databases(), DatabaseReport{})
			})
		})
	}
}

func TestAdmissionDuringAnOutageIsCheckedAgain(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		w.right.down.Store(true)
		a, b, stray := w.established(1, w.right), w.established(2, w.right, 1), w.established(3, w.wrong, 1)
		expect(t, "linked during the outage", linked(a, b, stray), true)
		w.right.down.Store(false)
		synctest.Sleep(nextComparison)
		expect(t, "differences", []int{len(a.Databases().Different), len(stray.Databases().Different)}, []int{1, 2})
		expect(t, "still linked", linked(a, b, stray), true)

		healthy := w.newcomer(4, w.right, 3, 1)
		synctest.Sleep(time.Second)
		expect(t, "a node with the right database is refused", healthy.isRefused(), false)
	})
}

func TestAdmissionOutlastsAPartitionWithTwoPrimaries(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		a, b := w.established(1, w.right), w.established(2, w.right, 1)
		w.network.cut([]string{"10.0.0.1"}, []string{"10.0.0.2"})
		b.redirect(w.wrong)
		synctest.Sleep(2 * samedb.RefusalLasts)
		w.network.heal([]string{"10.0.0.1"}, []string{"10.0.0.2"})
		synctest.Sleep(2 * rejoinEvery)
		expect(t, "linked", linked(a, b), true)
		expect(t, "differences", len(a.Databases().Different), 1)
		expect(t, "a node yields", a.isRefused() || b.isRefused(), false)
		a.redirect(w.wrong)
		synctest.Sleep(nextComparison)
		expect(t, "report", a.Databases(), DatabaseReport{})
	})
}

func TestAdmissionWhenAllStartAtOnce(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		stray := w.newcomer(1, w.wrong, 1, 2, 3)
		var healthy []testNode
		for i := range testutil.InDefaultTier(4, 8) {
			healthy = append(healthy, w.newcomer(2+i, w.right, 1, 2, 3))
		}
		synctest.Sleep(2 * time.Second)
		expect(t, "the stray is refused", stray.isRefused(), true)
		for _, n := range healthy {
			expect(t, "a healthy node is refused", n.isRefused(), false)
		}
		synctest.Sleep(convergeTime)
		expect(t, "linked", linked(healthy...), true)
	})
}

func TestAdmissionWhenTheOnlySeedRestarts(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		a := w.established(1, w.right, 2)
		stray := w.newcomer(2, w.wrong, 1)
		synctest.Sleep(time.Second)
		_ = a.Stop(t.Context())
		synctest.Sleep(nextComparison)
		a = w.newcomer(1, w.right, 2)
		synctest.Sleep(time.Second)
		expect(t, "refused", []bool{a.isRefused(), stray.isRefused()}, []bool{false, true})
		a.SetState(replication.Active)
		for range 2 * samedb.RefusalLasts / time.Second {
			synctest.Sleep(time.Second)
			expect(t, "refused by the new process", stray.isRefused(), true)
		}
		expect(t, "time of the last rejected connection", a.Status().RefusedAt, time.Time{})
		_ = a.Stop(t.Context())
		synctest.Sleep(samedb.RefusalLasts + 2*time.Second)
		expect(t, "refused after the region has gone", stray.isRefused(), false)
	})
}

func TestAdmissionOfNodesThatCannotCompare(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		old, a, b := w.established(1, nil), w.established(2, w.right, 1), w.established(3, nil, 2)
		expect(t, "linked", linked(old, a, b), true)
		stray := w.newcomer(4, w.wrong, 1)
		synctest.Sleep(nextComparison)
		expect(t, "refused although its seed cannot compare", stray.isRefused(), true)
	})
}

func TestAdmissionKeepsARefusedNodeFromBridging(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		w.established(1, w.right)
		o := w.options(2, w.wrong, replication.Joining, 1)
		o.WANListen = "0.0.0.0:7948"
		stray := start(t, o)
		synctest.Sleep(nextComparison)
		expect(t, "bridge", stray.Status().Self.Bridge, false)
	})
}

// withheld starts a region, and a newcomer on a subscriber of its database. It returns after their first comparison.
func (w twoDatabases) withheld() (member, newcomer testNode) {
	w.wrong.publisher.Store(w.right)
	member = w.established(1, w.right)
	newcomer = w.newcomer(2, w.wrong, 1)
	synctest.Sleep(100 * time.Millisecond)
	expect(w.t, "kept from serving", newcomer.isRefused(), true)
	expect(w.t, "apart", linked(member) && linked(newcomer), true)
	expect(w.t, "differences after one comparison", len(member.Databases().Different), 0)
	return member, newcomer
}

func TestAdmissionRefusesASubscriber(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		a, stray := w.withheld()
		synctest.Sleep(2 * time.Second)
		expect(t, "differences", a.Databases().Different, []OtherDatabase{{Name: stray.Status().Self.Name}})

		w.right.down.Store(true)
		synctest.Sleep(2 * samedb.RefusalLasts)
		expect(t, "refused during an outage", stray.isRefused(), true)
		expect(t, "apart", linked(a) && linked(stray), true)

		w.right.down.Store(false)
		stray.redirect(w.right)
		synctest.Sleep(nextComparison)
		expect(t, "linked with the right database", linked(a, stray), true)
	})
}

func TestAdmissionAfterASingleOneWayProbe(t *testing.T) {
	for name, next := range map[string]func(twoDatabases, testNode){
		"same database": func(w twoDatabases, n testNode) { n.redirect(w.right) },
		"outage":        func(w twoDatabases, _ testNode) { w.right.down.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
				a, b := w.withheld()
				next(w, b)
				synctest.Sleep(2 * time.Second)
				expect(t, "linked", linked(a, b), true)
				expect(t, "report", b.Databases(), DatabaseReport{})
			})
		})
	}
}

func TestAdmissionStaysWithheldDuringSilence(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		a, stray := w.withheld()
		w.network.cut([]string{"10.0.0.1"}, []string{"10.0.0.2"})
		synctest.Sleep(samedb.RefusalLasts / 2)
		expect(t, "kept from serving", stray.isRefused(), true)
		w.network.heal([]string{"10.0.0.1"}, []string{"10.0.0.2"})
		synctest.Sleep(nextComparison)
		expect(t, "refused", stray.isRefused(), true)
		expect(t, "apart", linked(a) && linked(stray), true)
	})
}

func TestAdmissionOnlyReportsAMemberOnASubscriber(t *testing.T) {
	withTwoDatabases(t, func(t *testing.T, w twoDatabases) {
		a, b := w.established(1, w.right), w.established(2, w.right, 1)
		w.wrong.publisher.Store(w.right)
		b.redirect(w.wrong)
		for range (samedb.SampleEvery + nextComparison) / time.Second {
			synctest.Sleep(time.Second)
			expect(t, "linked", linked(a, b), true)
		}
		expect(t, "differences", a.Databases().Different, []OtherDatabase{{Name: b.Status().Self.Name, Member: true}})
	})
}
