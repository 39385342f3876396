package api

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"cartd/cart/checkout/sqlledger"
)

// queueMerges merges pairs of customers at a node that cannot reach the ledger, and then stops. It returns that node's data
// directory, and leaves m at another node.
func (m *fullShop) queueMerges(pairs ...[2]string) (dataDir string) {
	dataDir = m.t.TempDir()
	m.restart(downLedger{m.ledger.(*sqlledger.Ledger)}, dataDir)
	for _, pair := range pairs {
		m.link(pair[0], pair[1]).want(200)
	}

	m.restart(m.ledger, "")
	return dataDir
}

func (m *fullShop) returnWith(dataDir string) {
	m.restart(m.ledger, dataDir)
	m.flushQueues()
}

func (m *fullShop) eraseCustomer(id string) {
	m.t.Helper()
	m.do("DELETE", "/v1/customers/"+id, "", m.admin...).want(204)
}

func (m *fullShop) wantNoMerges(ids ...string) {
	m.t.Helper()
	for _, id := range ids {
		if left := must(m.ledger.Merges(m.t.Context(), id)); len(left) > 0 {
			m.t.Errorf("the ledger names an erased customer in %v", left)
		}
	}
}

func TestQueuedMergeOfAnErasedCustomer(t *testing.T) {
	oldToNew := [2]string{"old", "new"}
	for name, test := range map[string]struct {
		purged bool // no cart links the ids
		merges [][2]string
	}{
		"with carts":       {merges: [][2]string{oldToNew}},
		"without carts":    {purged: true, merges: [][2]string{oldToNew}},
		"repeated":         {purged: true, merges: [][2]string{oldToNew, oldToNew}},
		"a chain":          {purged: true, merges: [][2]string{{"old", "middle"}, {"middle", "new"}}},
		"a chain reversed": {purged: true, merges: [][2]string{{"middle", "new"}, {"old", "middle"}}},
	} {
		t.Run(name, func(t *testing.T) {
			m := openFullShop(t)
			for _, id := range []string{"old", "new", "stranger"} {
				m.buy(m.cartOf(id), id+"@shop.example", as(id)...)
			}
			if test.purged {
				m = m.afterPurge(t)
			}
			dataDir := m.queueMerges(test.merges...)
			m.eraseCustomer("new")
			again := m.buy(m.cartOf("new"), "again@shop.example", as("new")...)

			m.returnWith(dataDir)
			m.wantNoMerges("old", "middle", "new")
			m.do("GET", checkoutsRoute, "", m.admin...).wantOmits("old@", `"old"`, "new@").wantContains("stranger@")
			m.do("GET", again, "", m.admin...).wantContains("again@", "For Zed")
			m.buy(m.cartOf("old"), "later@shop.example", as("old")...)
		})
	}
}

func TestQueuedMergeAfterTheLedgerHasPurgedTheErasure(t *testing.T) {
	m := openFullShop(t)
	dataDir := m.queueMerges([2]string{"old", "new"})
	m.eraseCustomer("new")

	m.ledger = openFullShop(t).ledger
	m.returnWith(dataDir)
	m.wantNoMerges("new")
}

func TestQueuedMergeOfAnErasedOldID(t *testing.T) {
	m := openFullShop(t)
	for _, id := range []string{"old", "new"} {
		m.buy(m.cartOf(id), id+"@shop.example", as(id)...)
	}
	dataDir := m.queueMerges([2]string{"old", "new"})
	m.eraseCustomer("old")

	m.returnWith(dataDir)
	m.wantNoMerges("old")
	m.export("new").wantContains("new@")
}

func TestQueuedMergeOfAnIDThatWasUsedAgain(t *testing.T) {
	m := openFullShop(t)
	m.buy(m.cartOf("kiosk"), "ann@shop.example", as("kiosk")...)
	m = m.afterPurge(t)
	m.advance(time.Second)
	dataDir := m.queueMerges([2]string{"kiosk", "ann"})
	m.eraseCustomer("ann")
	m.advance(time.Second)
	m.buy(m.cartOf("kiosk"), "bob@shop.example", as("kiosk")...)

	m.returnWith(dataDir)
	m.wantNoMerges("ann")
	m.do("GET", checkoutsRoute, "", m.admin...).wantOmits("ann@").wantContains("bob@")
}

func TestQueuedMergeIgnoresEarlierErasures(t *testing.T) {
	for name, queue := range map[string]func(*testing.T, *fullShop) (dataDir string){
		"this release": func(_ *testing.T, m *fullShop) string { return m.queueMerges([2]string{"old", "new"}) },
		"a file without markers": func(t *testing.T, _ *fullShop) string {
			dataDir := t.TempDir()
			line := must(json.Marshal(object{"ID": [16]byte{}, "From": "old", "Into": "new", "At": time.Now().Add(time.Second)}))
			must(0, os.WriteFile(filepath.Join(dataDir, "cartd-queued-merges.jsonl"), line, 0o600))
			return dataDir
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := openFullShop(t)
			m.eraseCustomer("old")
			m.eraseCustomer("new")
			m.buy(m.cartOf("old"), "ann@shop.example", as("old")...)
			m = m.afterPurge(t, "old", "new")

			m.returnWith(queue(t, m))
			m.export("new").wantContains("ann@", "For Zed")
		})
	}
}
