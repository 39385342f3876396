package node

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"cartd/api"
	"cartd/cart"
	"cartd/cart/checkout"
	pgledger "cartd/cart/checkout/postgres"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/checkout/webhook"
	"cartd/cart/rules"
	"cartd/gossip/replication"
	"cartd/internal/base/fileutil"
	"cartd/internal/ops/status"
)

const (
	identifyLedgerEvery = 250 * time.Millisecond // cheap, because it needs no database round trip
	countLedgerEvery    = 5 * time.Second
)

// sales holds a node's checkout service, its ledger, and the parts that monitor the ledger and send webhooks.
type sales struct {
	checkouts  atomic.Pointer[checkout.Service]
	ledger     *sqlledger.Ledger      // nil if there is no ledger, or if Hooks.Ledger replaces it
	shared     *pgledger.Ledger       // the same ledger if it is in PostgreSQL, as always in a cluster; otherwise nil
	location   string                 // file path or database address, without a password
	openErr    error                  // set if the ledger file could not be opened
	file       fileutil.DeletionWatch // of the ledger's file, if it has one
	gate       gate
	auditor    ledgerAuditor
	counts     atomic.Pointer[sqlledger.Stats]   // the ledger's most recently read statistics
	refunds    atomic.Pointer[[]checkout.Refund] // the oldest that were owed or withheld then
	lateOrders atomic.Int64                      // paid orders whose webhook was late or given up then
	webhooks   *webhook.Sender                   // nil if webhooks are disabled
	standIns   []replication.Member              // the followers that last relieved this node; only for reviewFollowers
	identified bool                              // a health check has identified the ledger's server; only for reviewFollowers
	copies     copyWatch
}

// polled returns the ledger for background work, whose polls run no statements while nothing is pending.
func (s *sales) polled() sqlledger.Polled {
	if s.shared != nil {
		return s.shared.Polled()
	}
	return sqlledger.Polled{Ledger: s.ledger}
}

func (n *Node) hasCheckout() bool { return n.sales.ledger != nil || n.config.Hooks.Ledger != nil }

// prepareSales does the checkout setup that must precede the start of the cart service and of gossip. It sets the
// callbacks for guest carts in o, announces the ledger's id, and loads the ledger's fingerprint.
func (n *Node) prepareSales(ctx context.Context, o *cart.Options) {
	s := &n.sales
	if n.hasCheckout() {
		o.GuestErased = s.eraseGuest
	}
	o.ForgettingGuests = n.attributeGuests
	if s.ledger != nil {
		s.gate = gate{rule: &sameLedger, veto: n.findPromotedLedger, region: n.region, log: n.log}
		s.identify(ctx)
		s.auditor = ledgerAuditor{
			ledger: s.polled(), store: n.ledgerFingerprintStore(), gate: s.gate.check, lag: n.config.DatabaseLag, log: n.log,
			shared: n.config.ledgerURL() != "",
		}
		loadCtx, cancel := context.WithTimeout(ctx, startupQueryTimeout)
		defer cancel()
		s.auditor.load(loadCtx) // otherwise the first requests for unknown checkouts get 503
	}
}

func (s *sales) eraseGuest(ctx context.Context, guest rules.ID) error {
	checkouts := s.checkouts.Load()
	if checkouts == nil {
		return errStarting
	}
	return checkouts.EraseCart(ctx, guest)
}

var (
	errStarting         = errors.New("the node is starting")
	errLedgerElsewhere  = errors.New("other nodes have a ledger, but this one has none")
	errLedgerIncomplete = errors.New("the ledger has lost checkouts")
)

// attributeGuests implements [cart.Options.ForgettingGuests].
func (n *Node) attributeGuests(ctx context.Context, customerCart *rules.State, guests []rules.ID) (keep []rules.ID, _ error) {
	if !n.hasCheckout() {
		if n.region != nil {
			if others, _ := n.region.Announcements(sameLedger.topic.Name()); len(others) > 0 {
				return nil, errLedgerElsewhere
			}
		}
		return nil, nil
	}
	switch checkouts := n.sales.checkouts.Load(); {
	case checkouts == nil:
		return nil, errStarting
	case n.sales.auditor.loss() != "":
		return nil, errLedgerIncomplete
	default:
		return checkouts.AttributeGuests(ctx, customerCart, guests)
	}
}

// startSales starts the checkout service and its background tasks. It returns the service, or nil if the node has no
// ledger.
func (n *Node) startSales() *checkout.Service {
	c, s := &n.config, &n.sales
	if !n.hasCheckout() {
		return nil
	}
	o := checkout.Options{
		Carts: n.service, Ledger: c.Hooks.Ledger, TTL: c.Checkout.TTL, Region: c.Cluster.Region, CartJSON: api.CartJSON, Logger: n.log,
		Timeout: c.Checkout.LedgerTimeout, Quotes: n.pricing.quotes, ShareGuestOrders: !c.Checkout.SeparateGuestOrders,
	}
	if c.usesDataDir() {
		o.QueueDir = c.DataDir
	}
	if n.region != nil && c.DatabaseURL == "" { // each node searches its own file for abandoned carts
		o.Region += "/" + status.ShortName(n.region.Status().Self.Name)
	}
	if s.ledger != nil {
		o.Ledger, o.Gate = s.polled(), s.gate.check
		n.watchLedger()
		if c.Checkout.WebhookURL != "" {
			o.AbandonedAfter = c.Checkout.AbandonedAfter
			n.sendWebhooks()
		}
	}
	checkouts := checkout.New(o)
	s.checkouts.Store(checkouts)
	n.background(checkouts.Run)
	n.background(func(ctx context.Context) {
		// These reads have priority over openings, because reporting a sell-out reduces their number.
		o.Quotes.TrackUsage(checkout.WithPriority(ctx, checkout.PriorityCompletion), checkouts.ProductUsages)
	})
	return checkouts
}

func (n *Node) watchLedger() {
	s := &n.sales
	sendsWebhooks := n.config.Checkout.WebhookURL != ""
	n.background(func(ctx context.Context) {
		every(ctx, identifyLedgerEvery, func() {
			n.checkLedgerFile()
			s.identify(ctx)
		})
	})
	n.background(func(ctx context.Context) { every(ctx, countLedgerEvery, func() { s.count(ctx, sendsWebhooks) }) })
	n.background(s.auditor.run)
	if n.region != nil {
		n.background(s.gate.follow)
		self := n.region.Status().Self
		n.background(func(ctx context.Context) { every(ctx, identifyLedgerEvery, func() { n.reviewFollowers(ctx, self) }) })
	}
}

// identify reads the ledger's id and passes it to the gate. The id changes if an empty database replaces the ledger.
func (s *sales) identify(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, startupQueryTimeout)
	defer cancel()
	if id, err := s.ledger.ID(ctx); err == nil {
		s.gate.announce(id)
	}
}

func (s *sales) count(ctx context.Context, sendsWebhooks bool) {
	ctx, cancel := context.WithTimeout(ctx, countLedgerEvery)
	defer cancel()
	counts, err := s.polled().Stats(ctx)
	if err != nil {
		return
	}

	s.listRefunds(ctx, counts.Watches)
	if sendsWebhooks { // otherwise the shop has turned them off, and awaits none
		s.countLateOrders(ctx, &counts)
	}
	s.counts.Store(&counts)
}

// countLateOrders updates s.lateOrders. It runs a statement only if counts show a late event of any type.
func (s *sales) countLateOrders(ctx context.Context, counts *sqlledger.Stats) {
	deadline := time.Now().Add(-status.LateWebhook)
	anyLate := counts.Unsent > 0 && counts.OldestUnsent.Before(deadline)
	if !anyLate && counts.GivenUp == 0 {
		s.lateOrders.Store(0)
		return
	}

	if late, err := s.ledger.LateOrders(ctx, deadline); err == nil {
		s.lateOrders.Store(late)
	}
}

func (n *Node) sendWebhooks() {
	c := n.config.Checkout
	n.sales.webhooks = webhook.NewSender(webhook.Options{
		URL: c.WebhookURL, Secrets: func() webhook.Secrets { return *n.secrets.Load() },
		Outbox: n.sales.polled(), Render: api.CheckoutJSON, Logger: n.log, Timeout: 2 * c.LedgerTimeout,
		Now: func() time.Time { return n.service.Moment().Time },
	})
	n.background(n.sales.webhooks.Run)
}

// checkoutStatus returns the state of checkouts, the ledger and webhooks, or nil if the node has no ledger.
func (n *Node) checkoutStatus() *status.Checkout {
	s := &n.sales
	if !n.hasCheckout() {
		return nil
	}
	c := s.checkouts.Load().Stats()
	if cartErr, ok := errors.AsType[*rules.Error](c.LedgerErr); ok && cartErr.Err != nil {
		c.LedgerErr = cartErr.Err // report the cause, not the message for clients
	}
	report := &status.Checkout{
		At: s.location, LastError: errorText(cmp.Or(s.openErr, c.LedgerErr)),
		Unopened: s.openErr != nil, NotSetUp: n.config.neverSetUp(c.LedgerErr),
		Opened: c.Opened, Completed: c.Completed, Cancelled: c.Cancelled, Expired: c.Expired, Conflicts: c.Conflicts,
		Unavailable: c.Unavailable, Abandoned: c.Abandoned, Uncleared: c.Uncleared, NeverCleared: c.NeverCleared,
		HoldsRefused: c.HoldsRefused, Watches: n.watchStatus(),
		Payments: status.Payments{
			Started: c.PaymentsStarted, Completed: c.PaymentsCompleted, Failed: c.PaymentsFailed, Blocked: c.PaymentPending,
		},
	}
	report.LedgerID, report.Refusal, report.Uncompared = s.gate.status()
	report.Incomplete = s.auditor.loss()
	report.CopyUsedBy = s.copies.user()
	if s.shared != nil {
		report.Follower = s.shared.WasFollowing()
		report.DiskError = errorText(s.shared.Health().DiskErr)
	}
	if l := s.counts.Load(); l != nil {
		report.Retained, report.Reinstated, report.SoldTwice = l.Retained, l.Reinstated, l.SoldTwice
		report.Payments.Pending, report.Payments.Overdue, report.Payments.Slow = l.PendingPayments, l.OverduePayments, l.SlowPayments
		report.Webhooks = status.Webhooks{
			Unsent: l.Unsent, OldestUnsent: l.OldestUnsent, Retrying: l.Retrying, RetryCause: l.RetryCause, GivenUp: l.GivenUp,
			LateOrders: s.lateOrders.Load(),
		}
	}
	if s.webhooks != nil {
		w := s.webhooks.Stats()
		report.Webhooks.Delivered, report.Webhooks.Failed = w.Delivered, w.Failed
		if p := w.Paced; p != nil && time.Since(p.SentAt) <= time.Minute {
			report.Webhooks.Pacing = status.Pacing{WaitSeconds: p.Wait.Seconds(), InFlight: p.InFlight}
		}
	}
	return report
}
