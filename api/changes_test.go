package api

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
	"cartd/internal/base/wire"
	"cartd/internal/testutil/feedtest"
)

const oneA = `{"currency":"EUR","line_items":[{"sku":"A"}]}`

// get implements feedtest.Get.
func (m *fullShop) get(path string, result any) error {
	a := m.do("GET", path, "", m.support...)
	if a.status != 200 {
		return fmt.Errorf("%d %s", a.status, a.body)
	}
	return json.Unmarshal(a.body, result)
}

func (m *fullShop) wantCopied(c *feedtest.Copy, limit, carts int) {
	m.t.Helper()
	if err := c.Compare(m.get, limit); err != nil || len(c.Carts) != carts {
		m.t.Fatalf("got %d copies and the error %v, want %d", len(c.Carts), err, carts)
	}
}

func onBothStores(t *testing.T, test func(*testing.T, *fullShop)) {
	t.Run("local", func(t *testing.T) { test(t, openFullShop(t)) })
	t.Run("shared", func(t *testing.T) { test(t, openFullShop(t, shareStore)) })
}

func TestFeedCopiesAndFollows(t *testing.T) {
	for _, limit := range []int{1, 3, 200} {
		onBothStores(t, func(t *testing.T, m *fullShop) {
			var carts []created
			for range 6 {
				carts = append(carts, m.create(oneA))
			}
			m.do("DELETE", carts[0].path, "", m.admin...).want(204)
			var c feedtest.Copy
			m.wantCopied(&c, limit, 5)

			m.do("POST", carts[1].path+"/line-items", `{"sku":"B"}`, m.storefront...).want(200)
			m.do("DELETE", carts[2].path, "", m.admin...).want(204)
			m.merge(carts[3], as("ada")...).want(200)
			m.merge(carts[4], as("zoe")...).want(200)
			m.wantCopied(&c, limit, 6)
			if got := c.Carts[carts[3].ID]; got.State != client.CartStateMerged || got.MergedInto == nil {
				t.Errorf("got %+v, want a merged cart", got)
			}

			sold := m.priced(m.cartScene())
			m.wantCopied(&c, limit, 7)
			m.send(sold.request("POST "+completeRoute, m.storefront...)).want(200)
			m.do("DELETE", "/v1/customers/zoe", "", m.admin...).want(204)
			m.wantCopied(&c, limit, 5)

			idle := must(c.Poll(m.get, limit))
			if len(idle.Carts)+len(idle.Erased) > 0 || idle.More || idle.PassEnded || c.Restarts > 0 {
				t.Errorf("got the idle page %+v after %d restarts", idle, c.Restarts)
			}
		})
	}
}

func TestFeedHidesAnExpiredCustomersLines(t *testing.T) {
	m := openFullShop(t)
	guest := m.create(oneA)
	m.do("PATCH", guest.path, `{"email":"ada@shop.example"}`, m.storefront...).want(200)
	m.merge(guest, as("ada")...).want(200)
	m.advance(rules.CustomerTimeToLive + time.Hour)

	m.do("GET", changesRoute, "", m.support...).want(200).wantContains(`"state":"expired"`).wantOmits(`"sku"`, "ada@", guest.ID)
}

func TestFeedRestartsAfterARestore(t *testing.T) {
	db := memstore.NewDatabase()
	node := func() *fullShop {
		return openFullShop(t, func(_ *Options, o *cart.Options) {
			_ = o.Store.Close() // nothing was written to it
			shared := db.Open()
			o.Store, o.Shared = shared, shared
		})
	}
	m := node()
	kept := m.create(oneA)
	backup := db.Backup()
	m.create(oneA)
	m.do("PATCH", kept.path, `{"email":"ada@shop.example"}`, m.storefront...).want(200)
	var c feedtest.Copy
	m.wantCopied(&c, 1, 2)

	if err := m.service.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	db.Restore(backup)
	node().wantCopied(&c, 1, 1)
	if c.Restarts != 1 {
		t.Errorf("got %d restarts, want 1", c.Restarts)
	}
}

// damagedStore cannot read one cart.
type damagedStore struct {
	store.Store
	damaged atomic.Pointer[rules.ID]
	err     error
}

func (s *damagedStore) isDamaged(id rules.ID) bool {
	damaged := s.damaged.Load()
	return damaged != nil && *damaged == id
}

func (s *damagedStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if s.isDamaged(id) {
		return nil, s.err
	}
	return s.Store.Load(ctx, id)
}

func (s *damagedStore) States(ctx context.Context, ids []rules.ID, maxBytes int) ([]*crdt.State, error) {
	states, err := s.Store.States(ctx, ids, maxBytes)
	if i := slices.IndexFunc(ids[:len(states)], s.isDamaged); i >= 0 {
		states[i] = nil
	}
	return states, err
}

func TestFeedReportsUnreadableCarts(t *testing.T) {
	for cause, want := range map[error]string{
		store.ErrDamaged:     `"unreadable":["ID"]`,
		store.ErrNewer:       `"unreadable":["ID"]`,
		rules.ErrNotFound:    `"unreadable":[]`, // it was purged after the page had its id
		store.ErrUnavailable: `"status":503`,
	} {
		db := &damagedStore{err: cause}
		m := openFullShop(t, func(_ *Options, o *cart.Options) { db.Store, o.Store = o.Store, db })
		bad := m.create(oneA)
		m.create(oneA)
		db.damaged.Store(new(must(rules.ParseID(bad.ID))))

		a := m.do("GET", changesRoute, "", m.support...)
		a.wantContains(strings.Replace(want, "ID", bad.ID, 1)).wantOmits(`"id":"` + bad.ID)
	}
}

// corruptTable cannot even list the ids of its carts.
type corruptTable struct{ store.Store }

func (corruptTable) Versions(context.Context, rules.ID, rules.ID, int) ([]store.StoredVersion, error) {
	return nil, store.ErrDamaged
}

func TestFeedNamesACorruptTable(t *testing.T) {
	m := openFullShop(t, func(_ *Options, o *cart.Options) { o.Store = corruptTable{o.Store} })
	m.do("GET", changesRoute, "", m.support...).want(503).wantContains("corrupt page; run REINDEX")
}

func TestFeedPagesOfLargeCartsEndEarly(t *testing.T) {
	onBothStores(t, func(t *testing.T, m *fullShop) {
		var lines []string
		for i := range 100 {
			lines = append(lines, fmt.Sprintf(`{"sku":"%d","metadata":{"text":%q}}`, i, strings.Repeat("x", 500)))
		}
		const carts = 30
		for range carts {
			m.create(`{"currency":"EUR","line_items":[` + strings.Join(lines, ",") + `]}`)
		}

		var c feedtest.Copy
		if first := must(c.Poll(m.get, 200)); len(first.Carts) == carts || !first.More || first.PassEnded {
			t.Errorf("the first page has %d carts, more: %v, pass ended: %v", len(first.Carts), first.More, first.PassEnded)
		}
		if err := c.CatchUp(m.get, 200); err != nil || len(c.Carts) != carts {
			t.Errorf("got %d copies and the error %v", len(c.Carts), err)
		}
	})
}

func TestFeedRejectsBadRequests(t *testing.T) {
	m := openFullShop(t)
	cursor := must(new(feedtest.Copy).Poll(m.get, 1)).NextCursor
	ofList := "AAABl0Qx3sCneeTSYnVFnq5jDx1OrYtsXq0R9g"
	for _, bad := range []string{"x", cursor[:len(cursor)-1], cursor + "A", "B" + cursor[1:], cursor + "%0A", ofList, strings.Repeat("A", 1<<20)} {
		m.do("GET", changesRoute+"?cursor="+bad, "", m.support...).wantContains("whole and unchanged").wantProblem(400, "malformed-request", "")
	}

	m.do("GET", changesRoute+"?limit=201", "", m.support...).wantProblem(422, "validation-failed", "/limit")
	m.do("GET", changesRoute+"?updated_after=2026-01-01T00:00:00Z", "", m.support...).wantProblem(400, "malformed-request", "")
	m.do("GET", changesRoute, "", m.storefront...).wantProblem(403, "forbidden", "")
}

// besideIndex is the replicator of a node that knows of another without a change log.
type besideIndex struct{ cart.NoPeers }

func (besideIndex) UsesLog() bool { return false }

func TestFeedNamesWhyASetupHasNone(t *testing.T) {
	fullIndex := func(_ *Options, o *cart.Options) { o.FullIndex = true }
	peerWithoutLog := func(_ *Options, o *cart.Options) { o.Replicator = besideIndex{} }
	for want, configure := range map[string][]func(*Options, *cart.Options){
		"move its carts to PostgreSQL":       {behind()},
		"restart it without that flag":       {shareStore, fullIndex},
		"a node of this or another region r": {shareStore, peerWithoutLog},
	} {
		m := openFullShop(t, configure...)
		m.do("GET", changesRoute, "", m.support...).wantContains(want).wantProblem(409, "feed-unsupported", "")
	}

	m := openFullShop(t, fullIndex) // the flag means nothing on SQLite
	m.do("GET", changesRoute, "", m.support...).want(200)
}

func TestFeedWaitsForAllNodes(t *testing.T) {
	m := openFullShop(t, func(_ *Options, o *cart.Options) { o.Wire = func() uint64 { return wire.Changes - 1 } })
	m.do("GET", changesRoute, "", m.support...).wantProblem(503, "upgrade-pending", "")
}

// An empty pass would make the consumer delete all its copies.
func TestFeedWaitsForTheRestoreOfAnEmptiedDatabase(t *testing.T) {
	m := openFullShop(t, shareStore, func(_ *Options, o *cart.Options) { o.Store.(*memstore.Store).Lost.Store(true) })
	m.do("GET", changesRoute, "", m.support...).wantContains("emptied").wantProblem(503, "cart-unavailable", "")
}
