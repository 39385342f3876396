package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"cartd/cart"
	"cartd/internal/base/program"
	"cartd/internal/ops/status"
)

// NewRegistry returns a registry with the Go runtime and process metrics, and with metrics derived from the status that
// read returns. Each scrape also passes that status to losses.
func NewRegistry(read func() *status.Document, losses *Losses) *prometheus.Registry {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(
		&collector{read: read, losses: losses},
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return registry
}

// collector converts a node's status to metrics. It reads the status on every scrape.
type collector struct {
	read   func() *status.Document
	losses *Losses
}

// Describe sends the descriptions of all metrics that Collect may emit.
func (m *collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range statusDescs {
		out <- d
	}
}

// Collect reads the node's status and sends it as metrics.
func (m *collector) Collect(out chan<- prometheus.Metric) {
	doc := m.read()
	e := emitter{out}
	b := program.ThisBuild()
	e.gauge(mBuild, 1, b.Version, b.Revision, b.GoVersion)
	e.gauge(mReady, boolValue(doc.Ready))
	e.gauge(mStreams, float64(doc.Streams))
	for flag, f := range doc.Files {
		e.gauge(mFileGood, boolValue(f.LastError == ""), flag)
	}
	if c := doc.Carts; c != nil {
		e.gauge(mResident, float64(c.Resident))
		e.gauge(mCartsMemory, float64(c.MemoryBytes))
		e.gauge(mMemoryFull, boolValue(c.MemoryFull))
		e.counter(mEvicted, float64(c.Evicted))
		e.gauge(mUnsaved, float64(c.Unsaved))
		e.gauge(mOldestUnsaved, c.OldestUnsaved)
		e.gauge(mUnderReplicated, float64(c.UnderReplicated))
		e.gauge(mFlushPause, c.FlushPause)
		e.counter(mAcknowledged, float64(c.AckedByPeers), "peers")
		e.counter(mAcknowledged, float64(c.AckedByDatabase), "database")
		e.counter(mNotDurable, float64(c.NotDurable))
		e.counter(mHedges, float64(c.Hedges))
		e.counter(mPayloadsRepeated, float64(c.Repeated))
		e.gauge(mPendingReviews, float64(c.PendingReviews))
		e.counter(mAskedRemote, float64(c.AskedAbroad))
		e.counter(mSearches, float64(c.Searches.Found), "found")
		e.counter(mSearches, float64(c.Searches.Missed), "missed")
		e.counter(mSearches, float64(c.Searches.Refused), "refused")
		e.gauge(mRetained, float64(c.Retained.Carts))
		e.gauge(mRetainedBytes, float64(c.Retained.Bytes))
		e.counter(mRetainedDropped, float64(c.Retained.Dropped))
		e.counter(mRetainedResaved, float64(c.Retained.Resaved))
	}
	if s := doc.Store; s != nil {
		e.gauge(mStoreReachable, boolValue(s.Reachable))
		e.gauge(mStoreUnreachable, secondsSince(s.AwaySince))
		e.gauge(mStoreStalled, secondsSince(s.StalledSince))
		e.gauge(mStoreEmptied, boolValue(!s.EmptiedSince.IsZero()))
		e.gauge(mStoreRefused, float64(s.RefusedCarts))
		e.histogram(mStoreLatency, s.Latencies)
		e.counter(mStoreOutages, float64(s.Outages))
		e.counter(mStoreCommits, float64(s.Commits))
		e.counter(mStoreChanges, float64(s.Changes))
		e.counter(mStoreConflicts, float64(s.Conflicts))
		e.gauge(mStoreLastBatch, float64(s.LastBatch))
		e.gauge(mStoreLastCommit, s.LastCommit)
		e.gauge(mStoreDamaged, float64(s.Damaged))
		e.gauge(mStoreNewer, float64(s.Newer))
		e.gauge(mStoreConnections, float64(s.Connections))
		e.gauge(mStorePending, float64(s.Pending))
		e.gauge(mStoreJournal, float64(s.Journal))
		e.storeSpace(s)
	}
	for _, p := range doc.SecondPrimaries {
		e.gauge(mSecondPrimary, 1, p.Server, p.InUse)
	}
	e.overload(doc.Overload)
	e.audit(doc.Audit)
	e.customers(doc.Customers)
	e.pricing(doc.Pricing)
	e.checkout(doc.Checkout)
	for reason, n := range doc.Refused.Payloads {
		e.counter(mPayloadsRefused, float64(n), reason)
	}
	if doc.Node == nil {
		return
	}
	e.gauge(mNode, 1, doc.Node.Name, doc.Node.Region, doc.Node.Zone, doc.Node.State)
	e.gauge(mMembers, float64(doc.Nodes()))
	e.gauge(mLost, float64(m.losses.Observe(doc)))
	e.gauge(mLinked, float64(doc.Linked))
	e.gauge(mNeeded, float64(doc.Needed))
	e.gauge(mClockOffset, doc.Clock.Offset)
	if doc.ChangeLog != nil {
		e.gauge(mChangeLog, boolValue(doc.ChangeLog.Used))
	}
	if doc.WANAddress != "" {
		e.gauge(mWANMembers, float64(1+len(doc.WANMembers)))
		e.gauge(mBridge, boolValue(doc.Node.Bridge))
	}
	e.gauge(mRemoteHolders, float64(doc.Abroad))
	e.counter(mCrossingsRefused, float64(doc.Refused.Crossings))
	for _, r := range doc.Regions {
		e.region(&r, doc.Node.Bridge)
		if bridge, ahead := doc.ClockAbroad(&r); bridge != "" {
			e.gauge(mRegionClock, ahead, r.Region)
		}
	}
	for reason, n := range doc.Refused.Network {
		e.counter(mGossipRefused, float64(n), reason)
	}
	e.counter(mRepairs, float64(doc.Counters.RepairsEqual), "equal")
	e.counter(mRepairs, float64(doc.Counters.RepairsDone), "repaired")
	e.counter(mStatesSent, float64(doc.Counters.StatesSent))
	e.counter(mFrames, float64(doc.Counters.FramesSent), "sent")
	e.counter(mFrames, float64(doc.Counters.FramesReceived), "received")
	e.counter(mFrameBytes, float64(doc.Counters.BytesSent), "sent")
	e.counter(mFrameBytes, float64(doc.Counters.BytesReceived), "received")
	e.counter(mFramesRefused, float64(doc.Counters.Duplicates), "duplicate")
	e.counter(mFramesRefused, float64(doc.Counters.Gaps), "gap")
	e.counter(mFramesRefused, float64(doc.Counters.Malformed), "malformed")
	e.counter(mItemsRefused, float64(doc.Counters.Refused), "here")
	e.counter(mItemsRefused, float64(doc.Counters.RefusedByPeer), "by peer")
	e.counter(mOverflows, float64(doc.Counters.Overflows))
	e.counter(mDropped, float64(doc.Counters.Dropped))
	e.gauge(mSites, float64(doc.Slots.Sites))
	e.gauge(mSlots, float64(doc.Slots.Own), "own")
	e.gauge(mSlots, float64(doc.Slots.Held), "held")
	e.gauge(mSlotsShort, float64(doc.Slots.UnderReplicated))
	e.counter(mSlotsMoved, float64(doc.Slots.Gained), "gained")
	e.counter(mSlotsMoved, float64(doc.Slots.Lost), "lost")
	e.counter(mForwarded, float64(doc.Forwards.Forwarded), "owner")
	e.counter(mForwarded, float64(doc.Forwards.TakenOver), "here")
	e.counter(mUnanswered, float64(doc.Forwards.Unheeded))
	e.counter(mForOthers, float64(doc.Forwards.ForOthers))
	for _, l := range doc.Links {
		e.gauge(mLinkUp, boolValue(l.Up), l.Peer)
		e.gauge(mLinkRoundTrip, l.RoundTrip, l.Peer)
		e.gauge(mLinkBacklogItems, float64(l.BacklogItems), l.Peer)
		e.gauge(mLinkBacklogBytes, float64(l.BacklogBytes), l.Peer)
		e.gauge(mLinkLag, l.Lag, l.Peer)
		e.gauge(mLinkUnacked, float64(l.UnackedBytes), l.Peer)
		e.gauge(mLinkNeedsSync, boolValue(l.NeedsSync), l.Peer)
		e.gauge(mLinkClockOffset, l.ClockOffset, l.Peer)
	}
}

// storeSpace emits the store's size and the disk's total and free space, omitting any that are unknown.
func (e emitter) storeSpace(s *status.Store) {
	if s.Size > 0 {
		e.gauge(mStoreSize, float64(s.Size))
	}
	if s.Disk != nil {
		e.gauge(mStoreDisk, float64(s.Disk.Bytes))
		e.gauge(mStoreFree, float64(s.Disk.Free))
	}
}

// region emits the metrics of one remote region. Link metrics are included only if this node is a bridge.
func (e emitter) region(r *status.Region, bridge bool) {
	e.gauge(mRegionReachable, boolValue(r.Reachable), r.Region)
	away := 0.0
	if !r.Reachable {
		away = secondsSince(r.Since)
	}
	e.gauge(mRegionUnreachable, away, r.Region)
	if bridge {
		e.gauge(mRegionLinks, float64(r.Linked()), r.Region)
		e.gauge(mRegionRoundTrip, r.RoundTrip, r.Region)
	}
	e.gauge(mRegionLag, r.Lag, r.Region)
	e.histogram(mRegionAge, r.Lags, r.Region)
	e.gauge(mRegionUnfilled, float64(r.Unfilled), r.Region)
	e.gauge(mRegionDivided, boolValue(r.Divided), r.Region)
	e.gauge(mRegionNeedSync, float64(r.NeedSync), r.Region)
	e.counter(mRegionRepairs, float64(r.Repairs.RepairsEqual), r.Region, "equal")
	e.counter(mRegionRepairs, float64(r.Repairs.RepairsDone), r.Region, "repaired")
	e.counter(mRegionStates, float64(r.Repairs.StatesSent), r.Region)
	if p := r.Pull; p != nil {
		e.gauge(mPullCurrent, boolValue(p.Current), r.Region)
		e.counter(mPulled, float64(p.Carts), r.Region)
	}
	x := r.Crossings
	e.counter(mCrossings, float64(x.Sent), r.Region, "sent")
	e.counter(mCrossings, float64(x.Received), r.Region, "received")
	e.counter(mCrossings, float64(x.Relayed), r.Region, "relayed")
	e.counter(mCrossings, float64(x.Dropped), r.Region, "dropped")
	e.counter(mCrossings, float64(x.Refused), r.Region, "refused")
	e.counter(mCrossingBytes, float64(x.BytesOut), r.Region, "out")
	e.counter(mCrossingBytes, float64(x.BytesIn), r.Region, "in")
}

// audit emits the metrics of the audit. Those of its passes come only from the coordinator, because other nodes do not
// follow them.
func (e emitter) audit(a *status.Audit) {
	if a == nil {
		return
	}
	e.gauge(mCoordinator, boolValue(a.Coordinator))
	e.counter(mAuditCarts, float64(a.Carts))
	e.counter(mAuditRepaired, float64(a.Repaired))
	if !a.Coordinator {
		return
	}
	if p := a.Current; p != nil {
		e.gauge(mAuditProgress, p.Progress)
	}
	if p := a.Last; p != nil {
		e.gauge(mAuditCompleted, float64(p.Ended.Unix()))
		e.gauge(mAuditLeftOut, float64(len(p.LeftOut)))
	}
}

func (e emitter) pricing(p *status.Pricing) {
	if p == nil {
		return
	}
	e.counter(mQuotes, float64(p.Quotes))
	e.counter(mQuotesCached, float64(p.CachedQuotes))
	e.counter(mQuotesUnavailable, float64(p.Unavailable))
	e.counter(mLinesRepriced, float64(p.RepricedLines))
	e.gauge(mEndpointMissing, boolValue(p.Mismatch != ""))
	for _, s := range p.Endpoints {
		e.histogram(mShopLatency, s.Latencies, s.Name)
		e.counter(mShopShed, float64(s.Shed), s.Name)
		if s.Concurrency > 0 {
			e.gauge(mQuoteConcurrency, float64(s.Concurrency))
		}
		for cause, n := range s.Errors {
			e.counter(mShopErrors, float64(n), s.Name, cause)
		}
	}
	if c := p.Cache; c != nil {
		e.counter(mCacheLookups, float64(c.Hits), "hit")
		e.counter(mCacheLookups, float64(c.Expired), "expired")
		e.counter(mCacheLookups, float64(c.Misses), "miss")
		e.gauge(mCacheEntries, float64(c.Entries))
		e.gauge(mCacheBytes, float64(c.Bytes))
	}
}

func (e emitter) customers(c *status.Customers) {
	if c == nil {
		return
	}
	e.gauge(mCustomersServed, boolValue(c.Unserved() == ""))
	if c.Tokens != nil {
		e.gauge(mTokenKeys, float64(c.Tokens.Keys))
		e.gauge(mTokenKeysStale, boolValue(c.Tokens.FetchError != ""))
	}
}

func (e emitter) checkout(c *status.Checkout) {
	if c == nil || c.NotSetUp {
		return
	}
	e.gauge(mLedgerReachable, boolValue(c.LastError == ""))
	e.gauge(mLedgersDiffer, boolValue(c.Refusal != ""))
	e.gauge(mLedgerCopied, boolValue(c.CopyUsedBy != ""))
	e.gauge(mLedgerIncomplete, boolValue(c.Incomplete != ""))
	e.counter(mCheckouts, float64(c.Opened), "opened")
	e.counter(mCheckouts, float64(c.Completed), "completed")
	e.counter(mCheckouts, float64(c.Cancelled), "cancelled")
	e.counter(mCheckouts, float64(c.Expired), "expired")
	e.counter(mCheckoutsRefused, float64(c.Conflicts), "conflict")
	e.counter(mCheckoutsRefused, float64(c.HoldsRefused), "hold-unavailable")
	e.counter(mCheckoutsRefused, float64(c.Unavailable), "unavailable")
	e.counter(mAbandoned, float64(c.Abandoned))
	e.gauge(mUncleared, float64(c.Uncleared))
	e.counter(mNeverCleared, float64(c.NeverCleared))
	e.gauge(mSalesRetained, float64(c.Retained))
	e.counter(mReinstated, float64(c.Reinstated))
	e.gauge(mSoldTwice, float64(c.SoldTwice))

	p := c.Payments
	e.counter(mPayments, float64(p.Started), "started")
	e.counter(mPayments, float64(p.Completed), "completed")
	e.counter(mPayments, float64(p.Failed), "failed")
	e.counter(mCheckoutsRefused, float64(p.Blocked), "payment-pending")
	e.gauge(mPaymentsPending, float64(p.Pending))
	e.gauge(mPaymentsOverdue, float64(p.Overdue))
	e.gauge(mPaymentsSlow, float64(p.Slow))
	e.watches(c.Watches)

	w := c.Webhooks
	e.gauge(mWebhooksUnsent, float64(w.Unsent))
	e.gauge(mWebhooksOldest, secondsSince(w.OldestUnsent))
	e.gauge(mWebhooksGivenUp, float64(w.GivenUp))
	e.counter(mWebhookTries, float64(w.Delivered), "delivered")
	e.counter(mWebhookTries, float64(w.Failed), "failed")
}

func (e emitter) watches(w status.Watches) {
	e.gauge(mWatches, float64(w.Live))
	e.counter(mRefunds, float64(w.Refunded), "refunded")
	e.counter(mRefunds, float64(w.RefundsFailed), "failed")
	e.counter(mRefunds, float64(w.RefundsWithheld), "withheld")
	e.gauge(mRefundsOwed, float64(w.Owed))
	e.gauge(mRefundsOldest, secondsSince(w.OldestOwed))
	e.gauge(mRefundsProcessing, float64(w.Processing))
	e.gauge(mRefundsUnaccepted, secondsSince(w.UnacceptedSince()))
	e.gauge(mRefundsWithheld, float64(w.Withheld))
}

func (e emitter) gauge(d *prometheus.Desc, v float64, labels ...string) {
	e.out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

func (e emitter) counter(d *prometheus.Desc, v float64, labels ...string) {
	e.out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
}

func (e emitter) histogram(d *prometheus.Desc, l cart.Latencies, labels ...string) {
	buckets := make(map[float64]uint64)
	for _, class := range l.Classes {
		buckets[class.UpTo.Seconds()] = uint64(class.Count)
	}
	e.out <- prometheus.MustNewConstHistogram(d, uint64(l.Count), l.Sum.Seconds(), buckets, labels...)
}

// emitter sends constant metrics to a collector's channel. Its methods panic if the labels do not match the
// description; tests guard against that.
type emitter struct{ out chan<- prometheus.Metric }

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// secondsSince returns the seconds elapsed since t, or 0 if t is zero or in the future.
func secondsSince(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return max(0, time.Since(t).Seconds())
}
