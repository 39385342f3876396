package mutation

import (
	"testing"

	"cartd/internal/testutil"
)

// ledgerBugs are bugs that show only after a failed statement, or in one order of two requests.
var ledgerBugs = []struct {
	plantedIn, testedIn string
	bugs                []writeBug
}{
	{"cart/sqlite", "cart/checkout/sqlite", []writeBug{
		{
			"ignore a failed COMMIT of the ledger",
			"f(tx); err != nil {\n\t\treturn err\n\t}\n\treturn tx.Commit()",
			"f(tx); err != nil { return err }; _ = tx.Commit(); return nil",
			"TestEachStatementOfAPurchaseFails", "is not stored",
		},
	}},
	{"cart/checkout/sqlledger", "cart/checkout/sqlledger", []writeBug{
		{
			"cancel a checkout without its lock", "t.add(args, lockCheckout)\n\tl.addChange(", "l.addChange(",
			"TestGuards/cancel/an_attempt_starts_before_the_shopper_cancels", "result: got cancelled, want open",
		},
		{
			"expire a checkout that was sold meanwhile", `WHERE id IN @ids AND "+isOverdue+" RETURNING id"`, `WHERE id IN @ids RETURNING id"`,
			"TestGuards/expire/the_checkout_is_sold", "result: got 1 expired, want 0 expired",
		},
		{
			"delete all events of a checkout after one delivery", "subject IN @subjects AND coalesce(type, '') = @type", "subject IN @subjects",
			"TestSettleDeletesOnlyTheDeliveredEvent", "events that remain: got []",
		},
	}},
}

// TestLedgerBugsFitTheSources fails without building anything if the code that a bug is planted in has changed.
func TestLedgerBugsFitTheSources(t *testing.T) {
	for _, group := range ledgerBugs {
		plantWriteBugs(t, group.plantedIn, group.bugs)
	}
}

func TestPlantedLedgerBugs(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	for _, group := range ledgerBugs {
		binary := plantWriteBugs(t, group.plantedIn, group.bugs).BuildTest(group.testedIn)

		for _, b := range group.bugs {
			b.expectCaught(t, binary, group.testedIn)
		}
	}
}
