package cart

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/store"
	"cartd/internal/testutil/handbook"
)

// scrubStore is a store whose Scrub blocks until the test sends its result.
type scrubStore struct {
	*fakeStore
	results chan error
}

func (s scrubStore) Scrub(context.Context) error { return <-s.results }

// A store is scrubbed at the times that the manual gives, and consecutive failures are logged once.
func TestScrubbing(t *testing.T) {
	const warning = "cannot scrub the remnants of erased carts from the store"
	page := handbook.Read(t, "../docs/reference/privacy.md")
	page.Says(t, "When the content is gone", "a minute after its start", "every 15 minutes", "again each minute", warning)
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		db, began := scrubStore{fakeStore: newFakeStore(), results: make(chan error)}, time.Now()
		s := New(Options{Store: db, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		var minutes []float64
		for _, answer := range []error{store.ErrUnavailable, store.ErrUnavailable, nil, nil} {
			db.results <- answer
			minutes = append(minutes, time.Since(began).Minutes())
		}
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(minutes, []float64{1, 2, 3, 18}) || strings.Count(log.String(), warning) != 1 {
			t.Errorf("scrubbed after %v minutes, want [1 2 3 18] and one warning; log:\n%s", minutes, &log)
		}
	})
}
