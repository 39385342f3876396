package metrics

import "github.com/prometheus/client_golang/prometheus"

// What the names of the metrics of requests begin with: those of clients, and those that other nodes have passed on, which
// they count as well.
const (
	HTTPPrefix = "cartd_http_"
	PeerPrefix = "cartd_peer_http_"
)

// described are the metrics below.
var statusDescs []*prometheus.Desc

func describe(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("cartd_"+name, help, labels, nil)
	statusDescs = append(statusDescs, d)
	return d
}

var (
	mBuild   = describe("build_info", "What this program was built from; the value is 1.", "version", "revision", "goversion")
	mReady   = describe("ready", "Whether the node is ready, as /readyz says.")
	mStreams = describe("event_streams", "Streams of events that clients have open.")

	mResident        = describe("carts_resident", "Carts in memory.")
	mCartsMemory     = describe("carts_memory_bytes", "Estimate of the memory that carts take.")
	mEvicted         = describe("carts_evicted_total", "Carts that left the memory for want of room.")
	mUnsaved         = describe("carts_unsaved", "Carts of which the store lacks something that nodes hold.")
	mOldestUnsaved   = describe("oldest_unsaved_seconds", "Age of the oldest write that the store lacks.")
	mUnderReplicated = describe("carts_under_replicated", "Carts with a write that the database lacks and too few nodes are known to hold.")
	mFlushPause      = describe("flush_pause_seconds", "How long the database is not given what nodes hold.")
	mAcknowledged    = describe("writes_acknowledged_total", "Writes that were acknowledged, by what held them; a file of a node that is alone is its database.", "by")
	mNotDurable      = describe("writes_not_durable_total", "Writes that were refused because neither enough nodes nor the database held them in time.")
	mHedges          = describe("hedges_total", "Writes that went to the database because peers were late.")
	mAskedRemote     = describe("asked_abroad_total", "Times that other regions were asked to hold a cart, since this one could hold a write neither in enough nodes nor in its database.")

	mRetained        = describe("retained_carts", "Carts of which what was saved is remembered for --database-lag.")
	mRetainedBytes   = describe("retained_bytes", "Memory that this takes, beside --memory.")
	mRetainedDropped = describe("retained_dropped_total", "Such carts that were let go early, for want of memory.")
	mRetainedResaved = describe("retained_resaved_total", "Such carts that were saved again after the database went back.")

	mStoreReachable   = describe("store_reachable", "Whether the store can be reached.")
	mStoreUnreachable = describe("store_away_seconds", "For how long the store cannot be reached; 0 while it can.")
	mStoreStalled     = describe("store_stalled_seconds", "For how long the store has taken no commit, reachable or not; 0 while it does.")
	mStoreEmptied     = describe("store_emptied", "Whether the database was emptied, and has been neither restored nor accepted.")
	mStoreRefused     = describe("store_refused_carts", "Carts of which the store refuses something, though it takes the rest.")
	mStoreLatency     = describe("store_commit_duration_seconds", "Durations of commits that succeeded.")
	mStoreOutages     = describe("store_outages_total", "How often the store became unreachable.")
	mStoreCommits     = describe("store_commits_total", "Commits that succeeded.")
	mStoreChanges     = describe("store_changes_total", "Changes of carts in commits that succeeded.")
	mStoreConflicts   = describe("store_conflicts_total", "Rows that another node changed at the same time.")
	mStoreLastBatch   = describe("store_last_commit_changes", "Changes in the last commit.")
	mStoreLastCommit  = describe("store_last_commit_duration_seconds", "Duration of the last commit.")
	mStoreDamaged     = describe("store_damaged_carts", "Stored carts that fail their checksum.")
	mStoreNewer       = describe("store_newer_carts", "Stored carts that only a later release can decode.")
	mStoreConnections = describe("store_connections", "Connections to the database in use.")
	mStorePending     = describe("store_pending_carts", "Carts whose snapshot is behind the journal.")
	mStoreJournal     = describe("store_journal_bytes", "Size of the journal.")
	mStoreSize        = describe("store_size_bytes", "Size of the files of the store, or of its tables in PostgreSQL with their indexes.")
	mStoreDisk        = describe("store_disk_bytes", "Size of the file system of --data-dir.")
	mStoreFree        = describe("store_free_bytes", "Room that is left on the file system of --data-dir.")

	mCustomersServed = describe("customers_served", "Whether this node serves customers: its customer key is the right one, and it has keys for their tokens if it takes any.")
	mTokenKeys       = describe("token_keys", "Keys that customers' tokens are checked with.")
	mTokenKeysStale  = describe("token_keys_stale", "Whether the last fetch of --jwks failed.")

	mLedgerReachable  = describe("ledger_reachable", "Whether the ledger answers.")
	mLedgerIncomplete = describe("ledger_incomplete", "Whether the ledger is missing checkouts, so that unknown checkouts get 503.")
	mLedgersDiffer    = describe("ledgers_differ", "Whether another node has another ledger, so that nothing is sold.")
	mCheckouts        = describe("checkouts_total", "Checkouts that this node opened, completed, cancelled or let expire.", "event")
	mCheckoutsRefused = describe("checkouts_refused_total", "Requests for checkouts that were refused, by reason.", "reason")
	mUncleared        = describe("checkouts_uncleared", "Completed checkouts whose units are still in their carts after some seconds.")
	mNeverCleared     = describe("checkouts_never_cleared_total", "Completed checkouts whose carts were given up on.")
	mSalesRetained    = describe("checkouts_retained", "Sales, cancellations and erasures of all nodes that are remembered for --database-lag.")
	mReinstated       = describe("checkouts_reinstated_total", "Completed or cancelled checkouts that the ledger had lost, and was given again.")
	mSoldTwice        = describe("checkouts_sold_twice", "Lost sales that this process gave back to the ledger, which had sold their units again.")
	mAbandoned        = describe("carts_abandoned_total", "Carts that this node noted as abandoned.")

	mWebhooksUnsent  = describe("webhooks_unsent", "Events in the ledger that wait to be delivered.")
	mWebhooksOldest  = describe("webhooks_oldest_unsent_seconds", "Age of the oldest of them.")
	mWebhooksGivenUp = describe("webhooks_given_up", "Events in the ledger that are not tried any more.")
	mWebhookTries    = describe("webhook_tries_total", "Tries of this node to deliver an event, by outcome.", "outcome")

	mPayloadsRefused  = describe("payloads_refused_total", "Changes from peers that were not taken, by reason.", "reason")
	mPayloadsRepeated = describe("payloads_repeated_total", "Changes from peers that told nothing new.")

	mNode        = describe("node_info", "This node; the value is 1.", "name", "region", "zone", "state")
	mMembers     = describe("members", "Nodes of the region that are alive, this one included.")
	mLinked      = describe("peers_linked", "Other nodes that can hold a write.")
	mNeeded      = describe("peers_needed", "Other nodes that have to hold a write, where the database does not.")
	mClockOffset = describe("clock_offset_seconds", "Median of what the clocks of peers are ahead of this one.")

	mWANMembers        = describe("wan_members", "Nodes of all regions that are alive, this one included.")
	mBridge            = describe("bridge", "Whether this node talks to other regions.")
	mRemoteHolders     = describe("holders_abroad", "Processes of other regions that can hold a write.")
	mRegionReachable   = describe("region_reachable", "Whether this node reaches another region, itself or by way of a bridge.", "region")
	mRegionUnreachable = describe("region_away_seconds", "For how long it does not; 0 while it does.", "region")
	mRegionLinks       = describe("region_links", "Links of this node, a bridge, with bridges of another region.", "region")
	mRegionRoundTrip   = describe("region_round_trip_seconds", "Last round trip to another region, by the fastest link of this node, a bridge.", "region")
	mRegionLag         = describe("region_lag_seconds", "Greatest age of what arrived from another region in the last 10 to 20 s, by the clocks there.", "region")
	mRegionAge         = describe("region_arrival_age_seconds", "Ages of what arrived from another region, by the clocks there.", "region")
	mRegionUnfilled    = describe("region_unfilled_slots", "Slots that were never compared with another region: carts of them that are not here are asked for there.", "region")
	mRegionDivided     = describe("region_divided", "Whether two groups of nodes that know nothing of each other say that they are that region.", "region")
	mRegionNeedSync    = describe("region_need_sync", "Processes of another region that are to be compared with this one, since something may have been lost.", "region")
	mRegionClock       = describe("region_clock_offset_seconds", "How far the clocks of another region are ahead of those of this one, by that which is furthest off of the bridges that this node, a bridge, has links with.", "region")
	mRegionRepairs     = describe("region_repair_sessions_total", "Comparisons with processes of another region that ended, by what they found.", "region", "outcome")
	mRegionStates      = describe("region_repair_states_sent_total", "Whole carts sent to processes of another region.", "region")
	mCrossings         = describe("region_crossings_total", "Items between this node and another region, by what became of them.", "region", "what")
	mCrossingBytes     = describe("region_crossing_bytes_total", "Bytes of such items, by their direction.", "region", "direction")

	mCrossingsRefused = describe("crossings_refused_total", "Items from peers about regions that are not known, or that these may not tell of.")

	mFileGood      = describe("file_good", "Whether the file of a flag is good; where it is not, the node goes on with what was in it before.", "flag")
	mGossipRefused = describe("gossip_refused_total", "What came to the peer ports and was refused, by reason.", "reason")
	mRepairs       = describe("repair_sessions_total", "Comparisons with a peer that ended, by what they found.", "outcome")
	mStatesSent    = describe("repair_states_sent_total", "Whole carts sent to peers.")

	mFrames        = describe("frames_total", "Frames on links.", "direction")
	mFrameBytes    = describe("frame_bytes_total", "Bytes of frames on links.", "direction")
	mFramesRefused = describe("frames_refused_total", "Frames that came and were not taken, by reason.", "reason")
	mItemsRefused  = describe("items_refused_total", "Items of frames that were not held, by who refused.", "side")
	mOverflows     = describe("outbox_overflows_total", "Times that what was to be done for a peer had no room.")
	mDropped       = describe("outbox_dropped_total", "Items that were dropped for that, and left to repair.")

	mSites      = describe("sites", "Addresses whose nodes own slots, those whose node was lost a moment ago included.")
	mSlots      = describe("slots", "Slots that this node keeps the carts of: its own, and those that it holds until their owners have what it has.", "role")
	mSlotsShort = describe("slots_under_replicated", "Slots with so few live owners that their writes need another node, or the database.")
	mSlotsMoved = describe("slots_moved_total", "Slots that this node came to own, or ceased to.", "direction")

	mForwarded  = describe("requests_forwarded_total", "Requests for carts that this node does not own, by who answered: an owner, or this node because none did.", "by")
	mUnanswered = describe("forward_tries_unheeded_total", "Times that an owner did not answer such a request.")
	mForOthers  = describe("requests_for_others_total", "Requests that other nodes passed on to this one.")

	mLinkUp           = describe("link_up", "Whether the link with a peer is up.", "peer")
	mLinkRoundTrip    = describe("link_round_trip_seconds", "Last round trip on the link.", "peer")
	mLinkBacklogItems = describe("link_backlog_items", "Items that wait to be sent or acknowledged.", "peer")
	mLinkBacklogBytes = describe("link_backlog_bytes", "Bytes that wait to be sent or acknowledged.", "peer")
	mLinkLag          = describe("link_lag_seconds", "Age of the oldest item that waits to be sent or acknowledged.", "peer")
	mLinkUnacked      = describe("link_unacknowledged_bytes", "Bytes that were sent and are not acknowledged.", "peer")
	mLinkNeedsSync    = describe("link_needs_sync", "Whether it is not known what the peer lacks.", "peer")
	mLinkClockOffset  = describe("link_clock_offset_seconds", "How far the peer's clock is ahead of this one.", "peer")
)
