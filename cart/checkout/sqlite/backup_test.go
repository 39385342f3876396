package sqlite

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

// The file into which the ledger is backed up has the tables of an earlier backup, with one order.
func TestBackupOverAnEarlierLedger(t *testing.T) {
	accept := func(s ledgertest.Shop, live, _ *sqlledger.Ledger) {
		_, err := live.Accept(s.Context(), time.Now())
		s.Check(err)
	}
	restore := func(s ledgertest.Shop, live, earlier *sqlledger.Ledger) {
		_, err := live.Join(s.Context(), earlier, nil)
		s.Check(err)
	}
	nothing := func(ledgertest.Shop, *sqlledger.Ledger, *sqlledger.Ledger) {}

	for name, test := range map[string]struct {
		beforeOrder, afterOrder func(s ledgertest.Shop, live, earlier *sqlledger.Ledger)
		age                     time.Duration
		want                    error
	}{
		"the order is missing":      {nothing, nothing, time.Minute, errOrdersInCartsFile},
		"an older copy is restored": {restore, nothing, time.Minute, errOrdersInCartsFile},
		"an older loss is accepted": {accept, nothing, time.Minute, errOrdersInCartsFile},
		"the order is restored":     {nothing, restore, time.Minute, nil},
		"its loss is accepted":      {nothing, accept, time.Minute, nil},
		"it is due to be purged":    {nothing, nothing, checkout.Retention + time.Minute, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				earlierDir, liveDir, file := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "backup")
				s, earlier := open(t, earlierDir)
				_, live := open(t, liveDir)

				test.beforeOrder(s, live, earlier)
				s.Buy(ledgertest.Fresh(""))
				s.Check(errors.Join(os.WriteFile(file, nil, 0o600), Backup(t.Context(), earlierDir, file)))
				synctest.Sleep(time.Minute)
				test.afterOrder(s, live, earlier)

				s.Check(errors.Join(earlier.Close(), live.Close()))
				synctest.Sleep(test.age)
				if err := Backup(t.Context(), liveDir, file); !errors.Is(err, test.want) {
					t.Errorf("got %v, want %v", err, test.want)
				}
			})
		})
	}
}
