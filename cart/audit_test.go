package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
)

func TestAuditFinishesALoginMergeThatNoQueueLists(t *testing.T) {
	for name, rate := range map[string]int{"by default": 0, "on command": -1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, guests := withLogins(t, 1)
				db.put(guests[0], lateWrite(t, db, guests[0]))
				s := start(t, Options{
					Store: db, AuditRate: rate,
					CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil },
				})
				synctest.Sleep(time.Minute)
				if rate < 0 {
					wantStoredLines(t, db, "A=1")
					if _, err := s.StartAudit(t.Context(), 0); err != nil {
						t.Fatal(err)
					}
					synctest.Sleep(time.Minute)
				}
				wantStoredLines(t, db, "A=1 B=2")
				if last := s.Audit().Last; last.Number != 1 || last.Carts != 2 || last.Queued != 1 || last.Rate != DefaultAuditRate {
					t.Errorf("got the pass %+v, want one of 2 carts queued at the default rate", last)
				}
			})
		})
	}
}
