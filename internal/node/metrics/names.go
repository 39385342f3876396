package metrics

import "github.com/prometheus/client_golang/prometheus"

// Name prefixes of the request metrics. HTTPPrefix is for requests from clients. PeerPrefix is for requests that other
// nodes have forwarded, which those nodes also count under HTTPPrefix.
const (
	HTTPPrefix = "cartd_http_"
	PeerPrefix = "cartd_peer_http_"
)

// statusDescs lists the descriptions of all metrics that are declared with describe.
var statusDescs []*prometheus.Desc

func describe(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("cartd_"+name, help, labels, nil)
	statusDescs = append(statusDescs, d)
	return d
}

var (
	mBuild   = describe("build_info", "Version, commit and Go version of this build; always 1.", "version", "revision", "goversion")
	mReady   = describe("ready", "Whether /readyz reports the node as ready.")
	mStreams = describe("event_streams", "Open event streams.")

	mResident        = describe("carts_resident", "Carts in memory.")
	mCartsMemory     = describe("carts_memory_bytes", "Estimated memory used by carts.")
	mMemoryFull      = describe("carts_memory_full", "1 while carts that cannot be evicted exceed --memory.")
	mEvicted         = describe("carts_evicted_total", "Carts evicted from memory to stay within --memory.")
	mUnsaved         = describe("carts_unsaved", "Carts with changes that are not yet saved in the store.")
	mOldestUnsaved   = describe("oldest_unsaved_seconds", "Age of the oldest unsaved write.")
	mUnderReplicated = describe("carts_under_replicated", "Carts with an unsaved write that too few nodes are known to hold.")
	mFlushPause      = describe("flush_pause_seconds", "Current delay before writes held in memory are flushed to the database. It grows while saves run late.")
	mAcknowledged    = describe("writes_acknowledged_total",
		"Acknowledged writes, by whether peers or the database made them safe; a standalone node's SQLite file counts as the database.", "by")
	mNotDurable = describe("writes_not_durable_total",
		"Writes rejected because they reached neither a write quorum nor the database in time.")
	mHedges      = describe("hedges_total", "Writes also committed to the database because peers were slow to acknowledge them.")
	mAskedRemote = describe("asked_abroad_total",
		"Times that remote regions were asked to hold a cart because neither a local write quorum nor the database was available.")
	mSearches = describe("region_searches_total",
		"Searches for a cart in other regions, by result: found, missed, or refused because too many others had recently missed.", "result")

	mRetained        = describe("retained_carts", "Carts whose saved changes are retained for --database-lag, in case a failover loses them.")
	mRetainedBytes   = describe("retained_bytes", "Memory used by retained changes, in addition to --memory.")
	mRetainedDropped = describe("retained_dropped_total",
		"Carts whose retained changes were dropped before --database-lag ended because the failover buffer was full.")
	mRetainedResaved = describe("retained_resaved_total",
		"Carts whose retained changes were saved again after a database failover or rollback.")

	mStoreReachable   = describe("store_reachable", "Whether the store is reachable.")
	mStoreUnreachable = describe("store_away_seconds", "How long the store has been unreachable; 0 while it is reachable.")
	mStoreStalled     = describe("store_stalled_seconds",
		"How long the store has completed no commit, whether or not it is reachable; 0 while commits succeed.")
	mSecondPrimary    = describe("second_primary", "1 for each listed PostgreSQL server that accepts writes beside the one in use.", "server", "in_use")
	mStoreEmptied     = describe("store_emptied", "Whether the database was emptied, and has been neither restored nor accepted.")
	mStoreRefused     = describe("store_refused_carts", "Quarantined carts: the store rejects their changes but accepts those of other carts.")
	mStoreLatency     = describe("store_commit_duration_seconds", "Duration of successful commits.")
	mStoreOutages     = describe("store_outages_total", "Times that the store became unreachable.")
	mStoreCommits     = describe("store_commits_total", "Successful commits.")
	mStoreChanges     = describe("store_changes_total", "Cart changes saved by successful commits.")
	mStoreConflicts   = describe("store_conflicts_total", "Rows that another node changed concurrently.")
	mStoreLastBatch   = describe("store_last_commit_changes", "Changes in the last commit.")
	mStoreLastCommit  = describe("store_last_commit_duration_seconds", "Duration of the last commit.")
	mStoreDamaged     = describe("store_damaged_carts", "Stored carts that fail their checksum.")
	mStoreNewer       = describe("store_newer_carts", "Stored carts that only a later release can decode.")
	mStoreConnections = describe("store_connections", "Database connections in use.")
	mStorePending     = describe("store_pending_carts", "Carts whose snapshot is behind the journal.")
	mStoreJournal     = describe("store_journal_bytes", "Size of the journal.")
	mStoreSize        = describe("store_size_bytes", "Size of the SQLite store's files, or of the PostgreSQL tables and their indexes.")
	mStoreDisk        = describe("store_disk_bytes", "Size of the file system of --data-dir.")
	mStoreFree        = describe("store_free_bytes", "Free space on the file system of --data-dir.")

	mCoordinator = describe("coordinator", "Whether this node does the work that its store needs once, such as the audit.")
	mChangeLog   = describe("change_log_used",
		"Whether this node finds missed changes through the change log, instead of indexing and scanning all stored carts.")
	mPendingReviews = describe("reviews_pending", "Login merges and erasures in the review queue that this node could not finish yet.")
	mAuditCarts     = describe("audit_carts_total", "Stored carts that this node has audited.")
	mAuditRepaired  = describe("audit_repaired_total", "Carts that this node's audits have updated from remote regions.")
	mAuditProgress  = describe("audit_progress_ratio",
		"Progress of the running pass of the audit, from 0 to 1. Only the coordinator reports it.")
	mAuditCompleted = describe("audit_completed_timestamp_seconds", "When the last pass of the audit ended. Only the coordinator reports it.")
	mAuditLeftOut   = describe("audit_regions_left_out",
		"Remote regions with which the last pass of the audit did not compare all carts. Only the coordinator reports it.")

	mCustomersServed = describe("customers_served",
		"Whether this node serves customers: its customer key is valid and, if it accepts JWTs, it has keys to verify them.")
	mTokenKeys      = describe("token_keys", "Keys available for verifying customers' JWTs; 0 if any identity provider has none.")
	mTokenKeysStale = describe("token_keys_stale", "Whether the last fetch of any identity provider's keys failed.")

	mQuotes            = describe("quotes_total", "Quotes for display and for checkouts.")
	mQuotesCached      = describe("quotes_cached_total", "Quotes that reused a response of the shop's quote endpoint.")
	mQuotesUnavailable = describe("quotes_unavailable_total", "Quotes without a total because the shop gave no usable response.")
	mLinesRepriced     = describe("lines_repriced_total", "Lines that quotes and checkouts brought up to date with the catalog.")
	mShopLatency       = describe("shop_request_duration_seconds",
		"Duration of requests to the shop's endpoints, including failed ones.", "endpoint")
	mShopErrors = describe("shop_errors_total", "Failed requests to the shop's endpoints, by cause.", "endpoint", "cause")
	mShopShed   = describe("shop_shed_total",
		"Calls that failed without a request because too many were waiting for the endpoint.", "endpoint")
	mQuoteConcurrency = describe("quote_concurrency_limit",
		"Display quotes that may be in flight at --quote-url: --quote-concurrency, or else the adaptive limit.")
	mEndpointMissing = describe("shop_endpoint_missing",
		"Whether another node has --catalog-url or --quote-url and this node does not, which blocks its checkouts.")
	mCacheLookups = describe("catalog_cache_lookups_total",
		"Lookups in the cache of --catalog-url, by result: hit, expired or miss.", "result")
	mCacheEntries = describe("catalog_cache_entries", "Items in the cache of --catalog-url.")
	mCacheBytes   = describe("catalog_cache_bytes", "Estimated memory used by the cache of --catalog-url, in addition to --memory.")

	mLedgerReachable  = describe("ledger_reachable", "Whether the ledger is reachable.")
	mLedgerIncomplete = describe("ledger_incomplete", "Whether the ledger is missing checkouts, so that unknown checkouts get 503.")
	mLedgerCopied     = describe("ledger_copied", "Whether another node uses this ledger on another server, so that items can be sold twice.")
	mLedgersDiffer    = describe("ledgers_differ", "Whether another node uses a different ledger, which blocks checkout.")
	mCheckouts        = describe("checkouts_total", "Checkouts that this node opened, completed, canceled or expired, by event.", "event")
	mCheckoutsRefused = describe("checkouts_refused_total", "Rejected checkout requests, by reason.", "reason")
	mUncleared        = describe("checkouts_uncleared", "Completed checkouts whose sold units are still in their carts after several seconds.")
	mNeverCleared     = describe("checkouts_never_cleared_total", "Completed checkouts for which the node gave up clearing the cart.")
	mSalesRetained    = describe("checkouts_retained", "Sales, cancellations and erasures that this node retains for --database-lag.")
	mReinstated       = describe("checkouts_reinstated_total",
		"Completed or canceled checkouts that were reinserted after the ledger lost them.")
	mSoldTwice = describe("checkouts_sold_twice",
		"Lost sales that this process reinserted after the ledger had already sold their units again.")
	mAbandoned = describe("carts_abandoned_total", "Carts that this node reported as abandoned.")

	mPayments        = describe("payment_attempts_total", "Payment attempts that this node started, completed or failed, by event.", "event")
	mPaymentsPending = describe("payment_attempts_pending", "Payment attempts in the ledger that are pending.")
	mPaymentsOverdue = describe("payment_attempts_overdue",
		"Payment attempts in the ledger that are pending although their checkout has expired.")
	mPaymentsSlow = describe("payment_attempts_slow", "Overdue payment attempts that the provider is processing, such as direct debits.")

	mWatches         = describe("payment_watches", "Payments of the payment endpoint that the nodes still check.")
	mRefunds         = describe("payment_refunds_total", "Refunds that this node made, failed to make, or left to staff, by result.", "result")
	mRefundsOwed     = describe("payment_refunds_owed", "Refunds in the ledger that the nodes have not confirmed yet.")
	mRefundsOldest   = describe("payment_refunds_oldest_owed_seconds", "Age of the oldest refund that is owed.")
	mRefundsWithheld = describe("payment_refunds_withheld", "Refunds in the ledger that are left to staff, because their sales may have been lost.")

	mRefundsProcessing = describe("payment_refunds_processing", "Owed refunds that the provider has accepted.")
	mRefundsUnaccepted = describe("payment_refunds_oldest_unaccepted_seconds", "Age of the oldest owed refund that the provider has not accepted.")

	mWebhooksUnsent  = describe("webhooks_unsent", "Webhooks in the ledger that are waiting for delivery.")
	mWebhooksOldest  = describe("webhooks_oldest_unsent_seconds", "Age of the oldest webhook that is waiting for delivery.")
	mWebhooksGivenUp = describe("webhooks_given_up", "Undelivered webhooks in the ledger that are no longer retried.")
	mWebhookTries    = describe("webhook_tries_total", "Webhook delivery attempts by this node, by outcome.", "outcome")

	mPayloadsRefused  = describe("payloads_refused_total", "Changes from peers that were rejected, by reason.", "reason")
	mPayloadsRepeated = describe("payloads_repeated_total", "Changes from peers that this node already had.")

	mNode    = describe("node_info", "Name, region, zone and state of this node; always 1.", "name", "region", "zone", "state")
	mMembers = describe("members", "Live nodes in this region, including this node.")
	mLost    = describe("members_lost",
		"Nodes of this region that disappeared in the last hour without a clean stop, and have not been replaced.")
	mLinked      = describe("peers_linked", "Linked peers that can hold a write.")
	mNeeded      = describe("peers_needed", "Peers that must hold a write for it to be safe without the database (--tolerate).")
	mClockOffset = describe("clock_offset_seconds", "Median offset of the peers' clocks from this node's clock; positive if they are ahead.")

	mWANMembers      = describe("wan_members", "Live nodes in all regions, including this node.")
	mBridge          = describe("bridge", "Whether this node is a bridge, with links to remote regions.")
	mRemoteHolders   = describe("holders_abroad", "Nodes in remote regions that can hold a write.")
	mRegionReachable = describe("region_reachable",
		"Whether a remote region is reachable from this node, directly or through a bridge.", "region")
	mRegionUnreachable = describe("region_away_seconds", "How long a remote region has been unreachable; 0 while it is reachable.", "region")
	mRegionLinks       = describe("region_links", "Links from this node to the bridges of a remote region. Only bridges report it.", "region")
	mRegionRoundTrip   = describe("region_round_trip_seconds",
		"Latest round-trip time of the fastest link to a remote region. Only bridges report it.", "region")
	mRegionLag = describe("region_lag_seconds",
		"Maximum age on arrival of the changes from a remote region in the last 10 to 20 s, based on that region's timestamps.", "region")
	mRegionAge = describe("region_arrival_age_seconds",
		"Age on arrival of the changes from a remote region, based on that region's timestamps.", "region")
	mRegionUnfilled = describe("region_unfilled_slots",
		"Slots never compared with a remote region; missing carts in these slots are requested from that region.", "region")
	mRegionDivided  = describe("region_divided", "Whether two separate groups of nodes both use the name of a remote region.", "region")
	mRegionNeedSync = describe("region_need_sync",
		"Nodes of a remote region that need a repair session with this node because changes may have been lost.", "region")
	mRegionClock = describe("region_clock_offset_seconds",
		"Largest clock offset among the linked bridges of a remote region; positive if that clock is ahead. Only bridges report it.", "region")
	mRegionRepairs = describe("region_repair_sessions_total",
		"Completed repair sessions with nodes of a remote region, by outcome.", "region", "outcome")
	mRegionStates = describe("region_repair_states_sent_total", "Full cart states sent to nodes of a remote region.", "region")
	mPullCurrent  = describe("region_pull_current",
		"Whether the database has everything that a remote region is known to have saved. Only the coordinator reports it.", "region")
	mPulled = describe("region_pulled_carts_total",
		"Carts that this node has pulled from a remote region's database. Only the coordinator reports it.", "region")
	mCrossings     = describe("region_crossings_total", "Replication items exchanged with a remote region, by outcome.", "region", "what")
	mCrossingBytes = describe("region_crossing_bytes_total",
		"Bytes of replication items exchanged with a remote region, by direction.", "region", "direction")

	mCrossingsRefused = describe("crossings_refused_total",
		"Cross-region items rejected because their region is unknown or the peer may not relay for it.")

	mFileGood = describe("file_good", "Whether the last load of a flag's file succeeded. After a failure, "+
		"the node keeps the previous contents, or only the valid API or JWT keys.", "flag")
	mGossipRefused = describe("gossip_refused_total", "Connections and messages rejected at the peer ports, by reason.", "reason")
	mRepairs       = describe("repair_sessions_total", "Completed repair sessions with peers, by outcome.", "outcome")
	mStatesSent    = describe("repair_states_sent_total", "Full cart states sent to peers.")

	mFrames        = describe("frames_total", "Frames sent and received on links, by direction.", "direction")
	mFrameBytes    = describe("frame_bytes_total", "Bytes of frames sent and received on links, by direction.", "direction")
	mFramesRefused = describe("frames_refused_total", "Received frames that were rejected, by reason.", "reason")
	mItemsRefused  = describe("items_refused_total", "Replication items that were rejected, by the side that rejected them.", "side")
	mOverflows     = describe("outbox_overflows_total", "Times that a peer's outbox or work queue overflowed.")
	mDropped       = describe("outbox_dropped_total", "Items dropped because of an overflow; repair recovers them.")

	mSites = describe("sites", "Sites (gossip addresses) that own slots, including those whose node was recently lost.")
	mSlots = describe("slots",
		"Slots whose carts this node keeps, by role: owned, or held for handover until their owners have the data.", "role")
	mSlotsShort = describe("slots_under_replicated",
		"Slots with too few live owners for a write quorum, so that their writes need another node or the database.")
	mSlotsMoved = describe("slots_moved_total", "Slots that this node gained or lost ownership of, by direction.", "direction")

	mForwarded = describe("requests_forwarded_total",
		"Requests for carts that this node does not own, by responder: an owner, or this node if no owner responded.", "by")
	mUnanswered = describe("forward_tries_unheeded_total", "Attempts to forward a request that got no response from the owner.")
	mForOthers  = describe("requests_for_others_total", "Requests that other nodes forwarded to this node.")

	mLinkUp           = describe("link_up", "Whether the link with a peer is up.", "peer")
	mLinkRoundTrip    = describe("link_round_trip_seconds", "Latest round-trip time of the link with a peer.", "peer")
	mLinkBacklogItems = describe("link_backlog_items", "Items waiting to be sent to a peer or acknowledged by it.", "peer")
	mLinkBacklogBytes = describe("link_backlog_bytes", "Bytes waiting to be sent to a peer or acknowledged by it.", "peer")
	mLinkLag          = describe("link_lag_seconds", "Age of the oldest item waiting to be sent to a peer or acknowledged by it.", "peer")
	mLinkUnacked      = describe("link_unacknowledged_bytes", "Bytes sent to a peer and not yet acknowledged.", "peer")
	mLinkNeedsSync    = describe("link_needs_sync", "Whether a peer may be missing changes and needs a repair session.", "peer")
	mLinkClockOffset  = describe("link_clock_offset_seconds",
		"Offset of a peer's clock from this node's clock; positive if the peer is ahead.", "peer")
)
