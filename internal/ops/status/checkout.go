package status

import "cmp"

// Checkout is the status of a node's checkouts and its ledger.
type Checkout struct {
	At         string `json:"ledger_at"`
	LedgerID   string `json:"ledger_id,omitempty"`  // set once the ledger has responded
	LastError  string `json:"last_error,omitempty"` // set while the ledger does not respond
	Unopened   bool   `json:"unopened,omitempty"`   // the ledger's file could not be opened at startup
	NotSetUp   bool   `json:"not_set_up,omitempty"` // no ledger is configured, and the node may not create its tables
	Refusal    string `json:"refusal,omitempty"`    // set if another node uses a different ledger
	Uncompared bool   `json:"uncompared,omitempty"` // not all nodes have announced their ledger yet
	Incomplete string `json:"incomplete,omitempty"` // why unknown checkouts and new holds get 503
	Follower   bool   `json:"follower"`             // the node reads and retains the sales of all nodes, or did until an outage

	CopyUsedBy string `json:"copy_used_by,omitempty"` // a node that uses this ledger on another server
	DiskError  string `json:"disk_error,omitempty"`   // set if a write found the disk of the ledger's server full within the last minute

	// Counters of this node since startup.
	Opened       int64 `json:"opened"`
	Completed    int64 `json:"completed"`
	Cancelled    int64 `json:"cancelled"`
	Expired      int64 `json:"expired"`
	Conflicts    int64 `json:"conflicts"`
	HoldsRefused int64 `json:"holds_refused"` // openings, payments and sales that were rejected because a hold did not fit
	Unavailable  int64 `json:"unavailable"`
	Abandoned    int64 `json:"abandoned_carts"`
	NeverCleared int64 `json:"never_cleared"` // sales whose cart the node gave up clearing
	Reinstated   int64 `json:"reinstated"`    // sales that the ledger had lost and the node reinserted
	SoldTwice    int64 `json:"sold_twice"`    // sales that the ledger had lost and whose units it sold again

	Uncleared int64    `json:"uncleared"` // sales whose units are still in their carts after a few seconds
	Retained  int64    `json:"retained"`  // sales that this node retains for --database-lag
	Webhooks  Webhooks `json:"webhooks"`
	Payments  Payments `json:"payments"`
	Watches   Watches  `json:"watches,omitzero"`
}

// Payments is the status of payment attempts.
type Payments struct {
	// Counters of this node since startup.
	Started   int64 `json:"started"`
	Completed int64 `json:"completed"`
	Failed    int64 `json:"failed"`
	Blocked   int64 `json:"blocked"` // requests rejected because of a pending attempt

	// The attempts in the ledger, which all nodes share.
	Pending int64 `json:"pending"`
	Overdue int64 `json:"overdue"`        // pending, although the checkout has expired
	Slow    int64 `json:"slow,omitempty"` // overdue attempts that the provider is processing, such as direct debits
}

// Unserved returns the reason why checkout is unavailable, or "" if it is available or c is nil.
func (c *Checkout) Unserved() string {
	if c == nil {
		return ""
	}
	if why := cmp.Or(c.Refusal, c.LastError); why != "" || !c.Uncompared {
		return why
	}
	return "not all nodes and regions have reported their ledger yet"
}

func (all *findings) checkout(doc *Document) {
	c := doc.Checkout
	if c == nil {
		return
	}
	switch {
	case c.NotSetUp:
		all.add(OK, "ledger", "checkout is disabled until the database owner runs cartd migrate")
	case c.Unopened:
		all.add(AtRisk, "ledger", "cannot be opened, so checkout is unavailable: %s; repair or restore the file, then restart", c.LastError)
	case c.Refusal != "":
		all.add(AtRisk, "ledger", "checkout is unavailable: %s", c.Refusal)
	case c.LastError == "", doc.Store != nil && doc.Store.At == c.At && !doc.storeWritable():
		// An outage of a shared database is reported by the store's finding.
	default:
		all.add(AtRisk, "ledger", "not responding, so checkout is unavailable: %s", c.LastError)
	}
	if c.CopyUsedBy != "" {
		all.add(AtRisk, "ledger", "exists on two servers, so items can be sold twice: this node uses %s, and %s uses another", c.At, c.CopyUsedBy)
	}
	if c.DiskError != "" {
		all.add(AtRisk, "ledger", "checkouts cannot be saved, because the disk of %s is full: %s", c.At, c.DiskError)
	}
	if c.Incomplete != "" {
		all.add(AtRisk, "ledger", "is incomplete: %s; run cartd restore or cartd database accept "+
			"after reconciling orders and limits; until then, nothing limited is sold", c.Incomplete)
	}
	// A restart cannot make the remaining findings worse, so they are OK and do not block a rolling restart.
	if c.SoldTwice > 0 {
		all.add(OK, "ledger", "sales lost in a failover whose units were sold again: %d; see the log for their ids", c.SoldTwice)
	}
	if c.Uncleared > 0 {
		all.add(OK, "sales", "completed but not yet cleared from their carts: %d", c.Uncleared)
	}
	if n := c.Payments.Overdue - c.Payments.Slow; n > 0 {
		all.add(OK, "payments", "attempts still pending after their checkout expired: %d", n)
	}
	all.watches(doc, c.Watches)
	all.webhooks(doc, c.Webhooks)
}
