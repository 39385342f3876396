package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// contextOfLostCart returns the context of a customer cart that was written at the given time, and that no node has.
func contextOfLostCart(t *testing.T, s *Service, id rules.ID, written time.Time, dated bool) *rules.Context {
	t.Helper()
	var v rules.View
	v.Read(id, author{t, 7, written}.apply(rules.Blank("ann", "EUR", written), addN("OLD", 1)), rules.DefaultLimits)
	if !dated { // as a client has stored it from release 0.2.0
		return rules.ContextOf(v.State().VV)
	}

	c, err := rules.ParseContext(id, string(s.AppendContext(nil, &v)))
	if err != nil || !c.Dated() {
		t.Fatalf("got the context %+v, %v", c, err)
	}
	return c
}

func TestContextOfPurgedCartOnStandaloneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, id := startWithCustomers(t, newFakeStore(), Options{})
		executeAsAnn(t, s, id, addN("A", 1))
		for _, dated := range []bool{false, true} {
			old := contextOfLostCart(t, s, id, time.Now(), dated)
			result, err := s.Execute(t.Context(), &Request{Cart: id, Access: annAccess, Context: old, Steps: stepsOf([]rules.Command{rules.Clear{}})})
			if err != nil || linesOf(result.State) != "A=1" {
				t.Fatalf("got %+v, %v; want the line that the device has not seen to stay", result, err)
			}
		}
		state, _ := s.Read(t.Context(), id, annAccess, nil)
		_, err := s.Read(t.Context(), id, annAccess, rules.ContextOf(state.VV.With(crdt.Dot{Replica: 7, Seq: 1})))
		wantReason(t, err, rules.ContextUnavailable) // a lost write to this cart
	})
}

func TestContextOfPurgedCartInCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s, id := startWithCustomers(t, db, sharedOptions(db, peers))
		longAgo := time.Now().Add(-rules.CustomerTimeToLive - rules.TimeToPurge)
		expired, current, undated := contextOfLostCart(t, s, id, longAgo, true), contextOfLostCart(t, s, id, time.Now(), true), contextOfLostCart(t, s, id, longAgo, false)
		check := func(ignored *rules.Context, awaited ...*rules.Context) {
			t.Helper()
			if _, err := s.Read(t.Context(), id, annAccess, ignored); err != nil {
				t.Fatal(err)
			}
			for _, c := range awaited {
				_, err := s.Read(t.Context(), id, annAccess, c)
				wantReason(t, err, rules.ContextUnavailable)
			}
		}
		check(expired, current, undated)
		executeAsAnn(t, s, id, addN("A", 1))
		check(expired, current, undated)
		synctest.Sleep(2 * creationLag)
		check(undated, current)
	})
}
