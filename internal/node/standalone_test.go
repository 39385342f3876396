package node

import (
	"testing"

	"cartd/cart/postgres"
	"cartd/internal/testutil/pgtest"
)

func TestStandaloneNodeDropsChangeLog(t *testing.T) {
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
	mustStart(t, c)
	await(t, "a reader of the log sees a gap", func() bool {
		page, err := db.Changes(t.Context(), before.Next, 1)
		return err == nil && page.Gap
	})
}
