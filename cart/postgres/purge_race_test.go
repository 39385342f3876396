package postgres

import (
	"strings"
	"testing"

	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil/pgtest"
)

// A cart that is written to after the purge has read it must keep its old rows, on which the new change depends.
func TestPurgeKeepsACartThatChangesBeforeTheDeletion(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	injector := pgtest.NewInjector(t, url)
	purger, writer := openLogging(t, injector.URL), openLogging(t, url)

	const changesPerCart = 3
	for name, test := range map[string]struct {
		deletion              string
		before, during, after int // the indexes of the changes, by the time of their commit
	}{
		"a snapshot is updated":      {deleteExpired, 0, 1, 2},
		"a snapshot gets a fragment": {deleteExpired, 0, 2, 1},
		"a fragment gets a snapshot": {deleteOrphans, 2, 0, 1},
		"a fragment gets another":    {deleteOrphans, 1, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBasket()
			var changes []store.Change
			for range changesPerCart {
				changes = append(changes, deltaOnly(b.add(t, "apples")))
			}
			renewed := crdt.TimestampAt(at.AddDate(0, 0, 60))
			changes[test.during].Delta.Lifetime.Expires = renewed
			b.state.Lifetime.Expires = renewed
			commit(t, writer, changes[test.before])

			purge := func() {
				if n, err := purger.Purge(background, crdt.TimestampAt(at.AddDate(0, 0, 31))); n != 0 || err != nil {
					t.Errorf("purged %d carts with error %v, want none", n, err)
				}
			}
			injector.During(purge, func(sql string) (none pgtest.Fault) {
				if !strings.Contains(sql, test.deletion) {
					return none
				}
				if err := writer.Commit(background, []store.Change{changes[test.during]}); err != nil {
					t.Error(err)
				}
				return none
			})

			commit(t, writer, changes[test.after])
			wantState(t, writer, b)
		})
	}
}
