package cart

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// remoteState returns a cart with one line that another region wrote at the given time.
func remoteState(at time.Time) *crdt.State {
	d := crdt.Event{Replica: 7, At: crdt.TimestampAt(at)}.Add(new(crdt.State), "A", 1)
	d.Lifetime.Created, d.Lifetime.Expires = d.Lifetime.Updated, crdt.TimestampAt(at.Add(rules.TimeToLive))
	state, _ := new(crdt.State).Apply(d)
	return state
}

func remoteChange() store.Change {
	return store.Change{ID: rules.NewID(), State: remoteState(time.Now()), New: true}
}

func TestPulledStatesAreValidated(t *testing.T) {
	s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
	encodedAt := func(d time.Duration) []byte { return crdt.AppendState(nil, remoteState(time.Now().Add(d))) }
	if s.decodePulled(encodedAt(0), nil) == nil || s.decodePulled(crdt.AppendState(nil, &crdt.State{Erased: true}), nil) == nil {
		t.Error("a valid state was skipped")
	}
	var crowded crdt.VV
	for i := range crdt.MaxReplicas {
		crowded = append(crowded, crdt.Dot{Replica: crdt.ReplicaID(100 + i), Seq: 1})
	}
	for name, state := range map[string]*crdt.State{
		"malformed":         s.decodePulled([]byte("x"), nil),
		"too many replicas": s.decodePulled(encodedAt(0), crowded),
		"too new":           s.decodePulled(encodedAt(maxAhead+time.Hour), nil),
		"purged":            s.decodePulled(encodedAt(-rules.TimeToLive-rules.TimeToPurge-time.Hour), nil),
	} {
		if state != nil {
			t.Errorf("%s: the state was accepted", name)
		}
	}
	if got, want := s.Stats().Refused, (Refused{Malformed: 2, TooNew: 1, Expired: 1}); got != want {
		t.Errorf("counted %+v, want %+v", got, want)
	}
}

func TestPulledCartsAreNeitherLoadedNorQuarantined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		good, bad, cause := remoteChange(), remoteChange(), errors.New("violates a constraint")
		db.reject(bad.ID, cause)
		rejected, err := s.savePulled(t.Context(), []store.Change{bad, good})
		if err != nil || len(rejected) != 1 || !errors.Is(rejected[bad.ID], cause) {
			t.Fatalf("got %v and %v", rejected, err)
		}
		synctest.Wait()
		if db.state(good.ID) == nil || inspect(s, good.ID).Latest != nil || !s.committer.Drained() {
			t.Error("want the accepted cart in the store, and nothing in memory")
		}
	})
}

func TestPullsDoNotPileUpDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		db.hookCommit(func(context.Context, []store.Change) error { return store.ErrUnavailable })
		for range 10 {
			if _, err := s.savePulled(t.Context(), []store.Change{remoteChange()}); !errors.Is(err, store.ErrUnavailable) {
				t.Fatalf("got %v", err)
			}
		}
		if n := s.committer.Backlog().Carts; n > 1 {
			t.Errorf("%d pulled carts are queued", n)
		}
		db.hookCommit(nil)
	})
}

func TestFlushEndsDuringAFullPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		db.hookCommit(func(context.Context, []store.Change) error { time.Sleep(37 * time.Millisecond); return nil })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s.env.Tasks.Go(func() {
			for err := error(nil); err == nil; {
				_, err = s.savePulled(ctx, []store.Change{remoteChange()})
			}
		})
		synctest.Wait()
		if err := s.Flush(ctx); err != nil {
			t.Error(err)
		}
	})
}

func TestAnswerNeedsAChangeLog(t *testing.T) {
	s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
	if _, err := s.Answer(t.Context(), nil); !errors.Is(err, errNoLog) || s.PullStatus() != nil {
		t.Errorf("got %v and the status %v", err, s.PullStatus())
	}
}
