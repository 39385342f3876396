package postgres

import (
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

func TestLostReceipt(t *testing.T) {
	server := startServer(t)
	audited := Options{Options: sqlledger.Options{Audited: true}, Lag: time.Hour}
	for _, remedy := range []string{"reinsert", "restore", "accept"} {
		t.Run(remedy, func(t *testing.T) {
			url := server.Database(t, remedy)
			seller := runAndStop(t, url, func(n node) { n.Reserve(ledgertest.Fresh("")) })
			var saved sqlledger.Fingerprint
			t.Run("peer", func(t *testing.T) { // which stops at the end of the subtest
				peer := open(t, url, audited)
				peer.await("the peer has a receipt", func() bool { return peer.audit().Found.Receipt != "" })
				saved = peer.l.Expected()
			})
			execute(t, server.URL, "CREATE DATABASE backup_"+remedy+" TEMPLATE "+remedy)
			execute(t, url, truncateAll)

			n := open(t, url, audited)
			n.l.Expect(saved)
			later := ledgertest.Fresh("")
			n.Open(later)
			_, _ = n.l.Get(t.Context(), later.Row.ID) // every sale begins with a read
			n.Sell(later)
			n.Equal("losses despite a sale before the first audit", n.audit().Missing, []string{saved.ID})

			var err error
			switch remedy {
			case "reinsert":
				open(t, url, seller)
			case "restore":
				backup := open(t, strings.Replace(url, "/"+remedy, "/backup_"+remedy, 1), Options{ReadOnly: true})
				_, err = n.l.Join(t.Context(), backup.l.Ledger, nil)
			case "accept":
				_, err = n.l.Accept(t.Context(), time.Now())
			}
			n.Check(err)
			n.l.Expect(saved)
			n.Equal("losses afterward", len(n.audit().Missing), 0)
		})
	}
}

func TestReceiptNeedsNoAuditWhileIdle(t *testing.T) {
	n := open(t, startServer(t).URL, Options{Options: sqlledger.Options{Audited: true}, Lag: time.Hour})
	n.sellWitness()
	n.awaitSummary()
}
