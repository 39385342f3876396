package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cartd/cart/checkout/sqlledger"
	"cartd/gossip/replication"
	"cartd/internal/node/topics"
)

// checkPeriod is the resolution of announced health checks while no node waits for one. Each change travels to all regions.
const checkPeriod = 10 * time.Second

// ledgerCheck is a node's value under [topics.LedgerCheck].
type ledgerCheck struct {
	waits  bool                  // the node waits for a follower
	passed sqlledger.HealthCheck // its latest passed health check
	kind   string                // one of the constants below; empty from releases before 0.8.0, which also ignore it
}

const (
	checkIdentified   = "identified" // passed tells the server from a copy of it
	checkUnidentified = "available"  // passed does not, and the node currently reaches the ledger
)

func (c ledgerCheck) String() string {
	return strings.TrimSpace(fmt.Sprintf("%t %d %d %s", c.waits, c.passed.Server, c.passed.At, c.kind))
}

// parseLedgerCheck returns the fields up to the first one that is missing or invalid.
func parseLedgerCheck(value string) (c ledgerCheck) {
	_, _ = fmt.Sscan(value, &c.waits, &c.passed.Server, &c.passed.At, &c.kind) // the other fields stay zero
	return c
}

// coarse returns a value that changes at most once in each checkPeriod while the server stays the same. The time is rounded
// down, so it never claims a later check.
func (c ledgerCheck) coarse() ledgerCheck {
	if c.kind != checkIdentified {
		return ledgerCheck{kind: c.kind}
	}
	c.passed.At -= c.passed.At % checkPeriod.Microseconds()
	return c
}

// represents reports whether c shows the same server as another node's check, and is about as recent.
func (c ledgerCheck) represents(other sqlledger.HealthCheck) bool {
	behind := time.Duration(other.At-c.passed.At) * time.Microsecond
	return c.kind == checkIdentified && c.passed.Server == other.Server && behind < 2*checkPeriod
}

// withoutLedgerChecks returns a copy of the records without their health checks, which are of no use after a restart. A saved
// record would otherwise be rewritten in each checkPeriod.
func withoutLedgerChecks(records []replication.RegionRecord) []replication.RegionRecord {
	records = slices.Clone(records)
	for i, r := range records {
		records[i].Announcements = slices.DeleteFunc(slices.Clone(r.Announcements), func(a replication.Announcement) bool {
			return a.Topic == topics.LedgerCheck.Name()
		})
	}
	return records
}
