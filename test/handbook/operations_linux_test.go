package handbook

import (
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

// drill provokes the incident that some runbook entries describe, and resolves it by following them.
type drill struct {
	name     string
	run      func(*incident)
	sections []string // headings of the entries; the drill starts at the first
	alerts   []string // alerts that must fire and then resolve
}

var drills = []drill{
	{"region-lags", regionLags, []string{"A region lags"}, []string{"CartdRegionLag", "CartdRegionNeedsSync"}},
	{"region-lost", regionIsLostPermanently, []string{"A region is lost for good"}, []string{"CartdRegionUnreachable"}},
	{"ledger-region-lost", ledgerRegionIsLost, []string{"The ledger's region is lost"}, []string{"CartdLedgerIncomplete"}},
	{"region-blocks", stoppedRegionBlocks, []string{"A stopped region blocks requests", "The regions used different ledgers"}, nil},
	{"region-filled", regionIsFilled, []string{"A region is being filled"}, []string{"CartdRegionUnfilled"}},
	{"name-twice", regionNameIsDuplicated, []string{"Two regions have one name"}, []string{"CartdRegionDivided"}},
	{"crossings-dropped", remoteChangesAreDropped, []string{"A region lags"}, []string{"CartdCrossingsDropped"}},
	{"memory", peerIsOutOfMemory, []string{"A peer lags"}, []string{"CartdNeedsSync", "CartdChangesRefused"}},
	{"memory-full", memoryIsFull, []string{"Memory is full"}, []string{"CartdMemoryFull"}},
	{
		"clock", clockIsOff,
		[]string{"A clock is off", "A node does not become ready"},
		[]string{"CartdClockSkew", "CartdRegionClock", "CartdNotReady"},
	},
	{"region-cut", regionIsCutOff, []string{"A region cannot be reached"}, []string{"CartdRegionUnreachable"}},
	{"in-doubt", cartIsDamaged, []string{"A stored cart is damaged"}, []string{"CartdCartInDoubt"}},
	{"customers", customersAreNotServed, []string{"Customers are not served"}, []string{"CartdCustomersUnserved", "CartdTokenKeysStale"}},
	{
		"ledger", ledgerIsUnavailable,
		[]string{"Checkout is unavailable", "The ledger is lost", "Restore the ledger or accept the loss"},
		[]string{"CartdLedgerDown", "CartdLedgersDiffer", "CartdLedgerIncomplete"},
	},
	{"ledger-copied", ledgerIsCopied, []string{"A copy of the ledger is in use"}, []string{"CartdLedgerCopied"}},
	{
		"sales", salesNeedIntervention,
		[]string{"Webhooks are not delivered", "Sold items stay in a cart", "Items were sold twice"},
		[]string{"CartdWebhooksUnsent", "CartdWebhooksGivenUp", "CartdCartsUncleared", "CartdSoldTwice"},
	},
	{
		"shop", shopFails,
		[]string{"The shop's endpoint fails", "Nodes differ in their endpoints", "A payment stays pending"},
		[]string{"CartdShopFailing", "CartdShopOverloaded", "CartdShopEndpointMissing", "CartdPaymentsOverdue"},
	},
	{"refunds", refundsFail, []string{"A refund fails", "A refund is withheld"}, []string{"CartdRefundFailing", "CartdRefundWithheld"}},
	{"overload", nodeIsOverloaded, []string{"A node is overloaded"}, []string{"CartdOverloaded"}},
	{"order-unacknowledged", orderIsNotAcknowledged, []string{"Webhooks are not delivered"}, nil},
	{"refuses-all", databaseRejectsAllWrites, []string{"The database rejects writes or logins"}, nil},
	{"refuses-carts", databaseRejectsCarts, []string{"The database rejects writes or logins"}, []string{"CartdCartsRefused"}},
	{"disk-full", databaseDiskIsFull, []string{"The disk is full"}, []string{"CartdStoreStalled"}},
	{"room", diskSpaceRunsLow, []string{"Disk space is running low"}, []string{"CartdDiskFilling", "CartdStoreGrowing"}},
	{"disk-full-alone", localDiskIsFull, []string{"The disk is full"}, []string{"CartdStoreStalled"}},
	{
		"database-slow", databaseIsSlow,
		[]string{"The database is slow", "Requests are slow"},
		[]string{"CartdDatabaseSlow", "CartdBacklogGrowing", "CartdRequestsSlow"},
	},
	{
		"database-down", databaseIsDown,
		[]string{"The database is down", "Carts are under-replicated"},
		[]string{"CartdDatabaseDown", "CartdUnderReplicated"},
	},
	{"old-primary", oldPrimaryReturns, []string{"Two database servers accept writes"}, []string{"CartdTwoPrimaries"}},
	{"urls-mixed", mixedURLsReturnToOldPrimary, []string{"Two database servers accept writes"}, []string{"CartdTwoPrimaries"}},
	{"urls-list", urlsSurviveFailover(serverList), []string{"The ledger's region is lost"}, nil},
	{"urls-name", urlsSurviveFailover(movableName), []string{"The ledger's region is lost"}, nil},
	{"old-primary-alone", onlyTheOldPrimaryIsLeft, []string{"Only an old primary is left"}, nil},
	{"database-emptied", databaseIsEmptied, []string{"The database was emptied"}, []string{"CartdDatabaseEmptied"}},
	{"writes-refused", writesAreRejected, []string{"Writes are rejected", "Requests fail"}, []string{"CartdWritesRefused", "CartdRequestsFail"}},
	{"left-in-a-file", writesAreSpilled, []string{"A node left a spill file"}, nil},
	{"no-metrics", metricsAreMissing, []string{"Metrics are missing", "Reading `cartd status`"}, []string{"CartdNoNodes", "CartdNodeUnreachable"}},
	{"node-lost", nodeIsLost, []string{"A node is lost"}, []string{"CartdNodeLost", "CartdTooFewHolders"}},
	{"slots", slotsUnderReplicated, []string{"Slots have too few owners", "A handover does not finish"}, []string{"CartdSlotsUnderReplicated", "CartdSlotsHeld"}},
	{"peer-lags", peerLags, []string{"A peer lags"}, []string{"CartdReplicationLag"}},
	{"peer-ports", peerPortsRejectConnections, []string{"The peer ports reject traffic"}, []string{"CartdPeerPortRefusals", "CartdPeerIdentity"}},
	{"file", keyFileIsInvalid, []string{"A file cannot be reloaded"}, []string{"CartdFile"}},
	{"rolling-restart", restartOneByOne, []string{"Rolling restart and upgrade"}, nil},
	{"no-start", nodeDoesNotStart, []string{"A node does not start"}, nil},
	{"panic", handlerPanics, []string{"Requests fail"}, []string{"CartdPanics"}},
}

// TestHandbookOperations runs the drills. Each checks that the runbook's symptoms appear, that its remedy resolves the
// alerts, and that no write is lost.
func TestHandbookOperations(t *testing.T) {
	runScenarios(t, readRunbook(t), drillScenarios()...)
}

// TestRunbookIsCovered checks that a drill or a backup scenario runs every command of the runbook's pages.
func TestRunbookIsCovered(t *testing.T) {
	readRunbook(t).Covered(t, slices.Concat(drillScenarios(), backupScenarios, []handbook.Scenario{packagedBackup})...)
}

func drillScenarios() (scenarios []handbook.Scenario) {
	for _, d := range drills {
		scenarios = append(scenarios, handbook.Scenario{Name: d.name, Sections: d.sections, Run: d.follow})
	}
	return scenarios
}

func (d drill) follow(t *testing.T, o *handbook.Operator) {
	in := &incident{Section: o.Section(d.sections[0]), monitor: newMonitor(t), t: t, o: o, key: harness.Keygen(t)}
	d.run(in)
	in.awaitResolved()
	in.shoppers.StopAndAudit()
	for _, a := range d.alerts {
		if !in.resolved[a] {
			t.Errorf("alert %s did not both fire and resolve", a)
		}
	}
}

// TestAlertsAreDrilled checks that each alert is provoked by a drill of the runbook entry that it links to.
func TestAlertsAreDrilled(t *testing.T) {
	entries := headings(testutil.ReadFile(t, operations))
	for _, a := range readAlerts(t) {
		_, anchor, _ := strings.Cut(a.Annotations.Runbook, "#")
		if !slices.ContainsFunc(drills, func(d drill) bool {
			return slices.Contains(d.alerts, a.Alert) && slices.Contains(d.sections, entries[anchor])
		}) {
			t.Errorf("no drill of %q provokes %s", entries[anchor], a.Alert)
		}
	}
}
