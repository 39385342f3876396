package sqlite

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestScrubStopsWhenCanceled(t *testing.T) {
	s := open(t, t.TempDir())
	commit(t, s, newBasket().add(t, "apples"))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Scrub(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the context's error", err)
	}
	if err := s.Scrub(t.Context()); err != nil {
		t.Errorf("the next scrub: %v", err)
	}
}

func TestCanceledCallEndsPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{opts: Options{JournalBytes: 1}}
		wantPause := func(want time.Duration) {
			t.Helper()
			synctest.Wait()
			began := time.Now()
			s.pause(time.Second)
			if got := time.Since(began); got != want {
				t.Errorf("paused for %v, want %v", got, want)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		release := s.hurryWhenDone(ctx)
		wantPause(time.Second)
		cancel()
		wantPause(0)
		release()
		wantPause(time.Second)
	})
}
