package node

import (
	"encoding/json"
	"slices"
	"testing"

	"cartd/cart"
	"cartd/cart/postgres"
	"cartd/cart/store"
	"cartd/gossip/replication"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

func TestStandaloneNodeContinuesChangeLog(t *testing.T) {
	t.Parallel()
	c := standaloneConfig(t)
	c.DatabaseURL = pgtest.New(t)
	db, err := postgres.Open(t.Context(), c.DatabaseURL, postgres.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	before, err := db.Changes(t.Context(), nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	id, _, _, err := mustStart(t, c).Service().Create(t.Context(), cart.Access{}, "EUR", nil, store.Default)
	if err != nil {
		t.Fatal(err)
	}
	page, err := db.Changes(t.Context(), before.Next, 10)
	logged := slices.ContainsFunc(page.Changes, func(v store.StoredVersion) bool { return v.ID == id })
	if err != nil || page.Gap || !logged {
		t.Errorf("got %+v, %v; want the new cart, and no gap", page, err)
	}
}

func TestStandaloneNodeWithFullIndexKeepsNoLog(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	c := standaloneConfig(t)
	c.DatabaseURL, c.FullIndex = pgtest.New(t), true
	db, err := postgres.Open(t.Context(), c.DatabaseURL, postgres.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	page, err := db.Changes(t.Context(), nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	service := mustStart(t, c).Service()
	if service.UsesLog() {
		t.Fatal("the node uses the log")
	}
	await(t, "a reader of the log sees a gap", func() bool {
		next, err := db.Changes(t.Context(), page.Next, 1)
		if err != nil {
			t.Fatal(err)
		}
		page = next
		return page.Gap
	})
	if _, _, _, err := service.Create(t.Context(), cart.Access{}, "EUR", nil, store.Default); err != nil {
		t.Fatal(err)
	}
	page, err = db.Changes(t.Context(), page.Next, 10)
	if err != nil || len(page.Changes) > 0 {
		t.Errorf("got %+v, %v; want no entries", page, err)
	}
}

// Package cart reads this field to decide how long a standalone node keeps the change log.
func TestRegionsNoteListsOthers(t *testing.T) {
	encoded, err := json.Marshal(regionsNote{Others: make([]replication.RegionRecord, 1)})
	if err != nil {
		t.Fatal(err)
	}
	var note struct {
		Others []json.RawMessage `json:"others"`
	}
	if err := json.Unmarshal(encoded, &note); err != nil || len(note.Others) != 1 {
		t.Errorf("got %s, %v; want one entry in others", encoded, err)
	}
}
