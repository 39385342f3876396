package sqlite

import (
	"maps"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// TestVersionsOfDamagedCarts checks that a damaged snapshot is listed with its stored version. A cart without a version
// is omitted and does not end a page early.
func TestVersionsOfDamagedCarts(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	want := map[rules.ID]uint64{}
	corrupted := newBasket()
	commit(t, s, corrupted.add(t, "apples"))
	want[corrupted.id] = store.VersionHash(corrupted.id, corrupted.state)
	closeStore(t, s)
	damageSnapshot(t, dir, corrupted.id)
	s = open(t, dir)
	for i := range 12 {
		b := newBasket()
		c := b.add(t, "apples")
		if i%3 > 0 { // this delta's base is never committed
			c = b.remove(t, "apples")
			c.State = nil
		} else {
			want[b.id] = store.VersionHash(b.id, b.state)
		}
		commit(t, s, c)
	}
	late := corrupted.add(t, "pears")
	late.State = nil
	commit(t, s, late)

	for _, limit := range []int{1, 2, 3, 100} {
		got := map[rules.ID]uint64{}
		var after rules.ID
		for n := limit; n == limit; {
			page, err := s.Versions(t.Context(), after, rules.LastID, limit)
			if err != nil {
				t.Fatal(err)
			}
			for _, v := range page {
				got[v.ID], after = v.Version, v.ID
			}
			n = len(page)
		}
		if !maps.Equal(got, want) {
			t.Errorf("%d at a time: got %x, want %x", limit, got, want)
		}
	}
}
