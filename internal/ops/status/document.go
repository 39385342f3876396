package status

import (
	"math"
	"strings"
	"time"

	"cartd/cart"
	"cartd/gossip/replication"
)

// Document is a snapshot of a node's status. /debug/cluster serves it, and the metrics are derived from it. Durations
// are in seconds.
type Document struct {
	Version string            `json:"version"`
	Time    time.Time         `json:"time"` // the node's time when the snapshot was taken
	Ready   bool              `json:"ready"`
	Checks  map[string]string `json:"checks"`

	// These fields apply only to a node in a cluster.
	Node     *Member              `json:"node,omitempty"` // this node
	Members  []Member             `json:"members"`        // the other live members of the region
	Links    []Link               `json:"links"`          // links to members, and to peers that left recently
	Linked   int                  `json:"linked"`         // peers that can currently hold a write
	Needed   int                  `json:"needed"`         // peers needed to acknowledge a write without the database
	Counters replication.Counters `json:"counters"`       // totals of all links since startup
	Clock    Clock                `json:"clock"`
	Slots    *Slots               `json:"slots,omitempty"`
	Forwards Forwards             `json:"forwards"`
	Refused  Refused              `json:"refused"`

	ChangeLog *ChangeLog `json:"change_log,omitempty"`
	Zones     *Zones     `json:"zones,omitempty"`

	Pools           []Pool          `json:"pools,omitempty"`
	SecondPrimaries []SecondPrimary `json:"second_primaries,omitempty"`
	Departures      []Departure     `json:"departures,omitempty"`

	Settings           []Setting       `json:"settings,omitempty"` // only at /debug/cluster
	OtherDatabases     []OtherDatabase `json:"other_databases,omitempty"`
	DatabaseUncompared string          `json:"database_uncompared,omitempty"` // why this node's database failed in the latest comparison

	Wire     uint64   `json:"wire,omitempty"`     // highest wire version that all nodes of all regions support
	Outdated []string `json:"outdated,omitempty"` // nodes with a lower wire version than this one, or their regions

	// These fields apply only to a node with cross-region replication.
	WANAddress string   `json:"wan_address,omitempty"`
	WANSeeds   int      `json:"wan_seeds,omitempty"`   // number of --join-wan addresses
	WANMembers []Member `json:"wan_members,omitempty"` // the other live nodes of all regions
	WANStrays  []string `json:"wan_strays,omitempty"`  // nodes that claim this region but have not been its members for 3 minutes
	Regions    []Region `json:"regions,omitempty"`     // remote regions
	Abroad     int      `json:"abroad"`                // remote nodes that can currently hold a write

	WANSeedsStale    bool     `json:"wan_seeds_stale,omitempty"`   // no remote node responds at the --join-wan addresses
	ForgottenRegions []string `json:"forgotten_regions,omitempty"` // regions that an operator has forgotten
	RecalledRegions  []string `json:"recalled_regions,omitempty"`  // regions not seen since startup, whose saved state still applies
	AwaitsRegions    bool     `json:"awaits_regions,omitempty"`    // no region is known or recalled, so new features are disabled
	RanAlone         bool     `json:"ran_alone,omitempty"`         // none is known, but this region ran alone before, so it does not wait

	Durability *Durability `json:"durability,omitempty"` // nil unless --durability names regions

	Streams int64           `json:"streams"`         // event streams that clients have open on this node
	Files   map[string]File `json:"files,omitempty"` // files that are reloaded when they change, by flag name

	AwaitingMigration []string `json:"awaiting_migration,omitempty"` // features that wait for cartd migrate

	SharedAddress  *SharedAddress `json:"shared_address,omitempty"`  // nil unless one was seen recently
	UntrustedProxy *SharedAddress `json:"untrusted_proxy,omitempty"` // nil unless one forwarded a request recently

	Overload *Overload `json:"overload,omitempty"` // nil if --max-queue-delay is 0

	Carts *Carts `json:"carts,omitempty"` // nil until the store is open
	Store *Store `json:"store,omitempty"`
	Audit *Audit `json:"audit,omitempty"`

	Customers *Customers `json:"customers,omitempty"` // nil without a customer key
	Pricing   *Pricing   `json:"pricing,omitempty"`   // nil until the node serves
	Checkout  *Checkout  `json:"checkout,omitempty"`  // nil without a ledger
}

// Durability is the default durability, for writes that do not request one.
type Durability struct {
	Configured string `json:"configured"` // --durability
	Effective  string `json:"effective"`  // lower if regions were forgotten
	Regions    int    `json:"regions"`    // regions that must hold such a write, including this one
}

// Member describes a node as gossip reports it.
type Member struct {
	Name          string `json:"name"`
	StartID       string `json:"start_id"`
	Region        string `json:"region"`
	Zone          string `json:"zone"`
	State         string `json:"state"` // joining, active or draining
	GossipAddress string `json:"gossip_address"`
	LinkAddress   string `json:"link_address"`
	APIAddress    string `json:"api_address"`
	WireMin       uint64 `json:"wire_min"`
	WireMax       uint64 `json:"wire_max"`

	Keys []string `json:"keys"` // fingerprints of its cluster keys, the active one first

	Bridge bool `json:"bridge,omitempty"` // it links to remote regions; set only in Document.Node and WANMembers
}

// Region is the status of a remote region. Only a bridge has direct links to it.
type Region struct {
	Region    string    `json:"region"`
	Reachable bool      `json:"reachable"`          // from this node, directly or through a bridge
	Since     time.Time `json:"since"`              // when Reachable last changed
	Via       string    `json:"via,omitempty"`      // the next hop toward the region
	RoundTrip float64   `json:"round_trip_seconds"` // of this node's fastest link to the region; 0 if it has none
	Bridges   []Link    `json:"bridges"`

	Sites     int `json:"sites"`     // sites that own slots in the region
	Processes int `json:"processes"` // nodes that run in the region
	// NeedSync counts those of its nodes that need repair with this one, because changes may have been lost.
	NeedSync    int                   `json:"need_sync"`
	NeedSyncFor float64               `json:"need_sync_seconds"` // how long NeedSync has been nonzero
	Repairing   int                   `json:"repairing"`         // those of its nodes with which repair is in progress
	OwedStates  int                   `json:"owed_states"`
	Crossings   replication.Crossings `json:"crossings"`
	Repairs     replication.Counters  `json:"repairs"` // counters of repair with the region's nodes

	Lag float64 `json:"lag_seconds"` // maximum age of the changes that arrived from the region in the last 10 to 20 s

	Unfilled int  `json:"unfilled_slots"` // slots that were never compared with the region
	Divided  bool `json:"divided"`        // the region's bridges report different members

	Pull *Pull `json:"pull,omitempty"` // nil unless this node is the coordinator and uses the change log

	Lags cart.Latencies `json:"-"` // since startup
}

// Linked returns the number of this node's live links to the region.
func (r *Region) Linked() (n int) {
	for _, l := range r.Bridges {
		if l.Up {
			n++
		}
	}
	return n
}

// Link is the status of the link to a peer, whether it is up or down. The backlog consists of the items that are unsent
// or unacknowledged.
type Link struct {
	Peer      string    `json:"peer"` // the peer's name
	StartID   string    `json:"start_id"`
	Zone      string    `json:"zone,omitempty"`
	Up        bool      `json:"up"`
	Draining  bool      `json:"draining,omitempty"` // the peer is stopping, so it does not count as a holder
	Since     time.Time `json:"since,omitzero"`     // when the link came up
	Key       string    `json:"key,omitempty"`      // fingerprint of the key that authenticated the peer
	Dialled   bool      `json:"dialled"`            // this node opened the connection
	Failures  uint64    `json:"dial_failures"`      // failed dials since the link was last stable
	LastError string    `json:"last_error,omitempty"`

	RoundTrip     float64 `json:"round_trip_seconds"`
	BacklogItems  int     `json:"backlog_items"`
	BacklogBytes  int     `json:"backlog_bytes"`
	Lag           float64 `json:"lag_seconds"` // age of the oldest item in the backlog
	UnackedFrames int     `json:"unacknowledged_frames"`
	UnackedBytes  int     `json:"unacknowledged_bytes"`
	OwedStates    int     `json:"owed_states"` // full cart states waiting to be sent to the peer
	NeedsSync     bool    `json:"needs_sync"`
	Covered       bool    `json:"covered,omitempty"` // the peer has been sent all unsaved changes
	Repairing     bool    `json:"repairing"`
	ClockOffset   float64 `json:"clock_offset_seconds"` // the peer's clock minus this node's

	Counters replication.Counters `json:"counters"` // since the peer was first seen
}

// Clock compares a node's clock with those of its peers.
type Clock struct {
	Offset float64 `json:"offset_seconds"` // median offset of the other clocks
	Bad    bool    `json:"bad"`            // most other clocks differ by more than a minute
}

// Slots is this node's view of the slot placement.
type Slots struct {
	Sites           int    `json:"sites"`            // sites that own slots, including recently lost ones
	Own             int    `json:"own"`              // slots that this node owns
	Held            int    `json:"held"`             // slots that it keeps for handover to their owners
	UnderReplicated int    `json:"under_replicated"` // slots with so few live owners that writes need another node or the database
	Gained          uint64 `json:"gained"`           // slots gained since startup
	Lost            uint64 `json:"lost"`             // slots lost since startup
}

// Forwards counts forwarded cart requests since startup.
type Forwards struct {
	Forwarded uint64 `json:"forwarded"`  // forwarded to an owner, which responded
	TakenOver uint64 `json:"taken_over"` // served by this node because no owner responded
	Unheeded  uint64 `json:"unheeded"`   // attempts to which an owner did not respond
	ForOthers int64  `json:"for_others"` // forwarded by another node and served by this one
}

// Refused counts the traffic from other nodes that this node has rejected since startup, by reason.
type Refused struct {
	Network     map[string]uint64  `json:"network"`                    // traffic at the peer ports
	NetworkLast time.Time          `json:"network_last,omitzero"`      // time of the latest rejection in Network
	Payloads    map[string]int64   `json:"payloads"`                   // cart changes from peers
	PayloadsFor map[string]float64 `json:"payloads_seconds,omitempty"` // duration of the rejections in Payloads that are still going on
	// Crossings counts cross-region items from an unauthorized sender or about an unknown region.
	Crossings uint64 `json:"crossings"`
}

// Carts counts a node's carts and the writes to them.
type Carts struct {
	Resident        int64   `json:"resident"`
	MemoryBytes     int64   `json:"memory_bytes"`
	MemoryFull      bool    `json:"memory_full"` // carts that cannot be evicted exceed --memory
	Evicted         int64   `json:"evicted"`
	Unsaved         int     `json:"unsaved"` // carts with unsaved changes
	OldestUnsaved   float64 `json:"oldest_unsaved_seconds"`
	UnderReplicated int     `json:"under_replicated"` // carts whose unsaved changes too few nodes are known to hold
	FlushPause      float64 `json:"flush_pause_seconds"`
	Indexed         bool    `json:"indexed"`
	Repeated        int64   `json:"repeated_payloads"` // payloads from peers that contained no new events
	PendingReviews  int     `json:"pending_reviews"`   // entries of the review queue that this node could not finish yet

	Retained Retained `json:"retained"`
	Searches Searches `json:"searches"`

	// Writes since startup.
	AckedByPeers    int64 `json:"acknowledged_by_peers"`
	AckedByDatabase int64 `json:"acknowledged_by_database"`
	NotDurable      int64 `json:"refused_not_durable"` // rejected because neither peers nor the database held them in time
	Hedges          int64 `json:"hedges"`              // also committed to the database because peers were slow
	AskedAbroad     int64 `json:"asked_abroad"`        // times that remote regions were asked to hold a cart
}

// Searches counts the searches for a cart in other regions since startup.
type Searches struct {
	Found   int64 `json:"found"`
	Missed  int64 `json:"missed"`
	Refused int64 `json:"refused"` // not started, because too many others had recently missed
}

// Retained counts the carts that were saved within --database-lag, and are kept in case a failover loses them.
type Retained struct {
	Carts   int   `json:"carts"`
	Bytes   int64 `json:"bytes"`
	Dropped int64 `json:"dropped"` // dropped early since startup, because memory was full
	Resaved int64 `json:"resaved"` // saved again since startup

	Unretained int64 `json:"unretained"` // pulled from other regions within --database-lag, but not kept for lack of memory
}

// Store is the status of the node's PostgreSQL database or SQLite file.
type Store struct {
	Kind         string    `json:"kind"` // postgres or sqlite
	At           string    `json:"at"`
	Reachable    bool      `json:"reachable"`
	AwaySince    time.Time `json:"away_since,omitzero"` // start of the current outage, if any
	Outages      int64     `json:"outages"`
	LastError    string    `json:"last_error,omitempty"`
	StalledSince time.Time `json:"stalled_since,omitzero"` // since when commits have been failing, even if the store is reachable
	StalledBy    string    `json:"stalled_by,omitempty"`
	EmptiedSince time.Time `json:"emptied_since,omitzero"` // by the database's clock; zero again once it is restored or accepted
	Recovering   bool      `json:"recovering,omitempty"`   // the store may have been rolled back, and changes are being saved again
	Mixed        bool      `json:"mixed,omitempty"`        // a standalone node and a running region both use the database
	RefusedCarts int       `json:"refused_carts"`          // carts that the store rejects while it accepts the others
	RefusedBy    string    `json:"refused_by,omitempty"`
	Unlisted     string    `json:"unlisted,omitempty"` // why carts cannot be listed
	Commits      int64     `json:"commits"`
	Changes      int64     `json:"changes"`   // changes in these commits
	Conflicts    int64     `json:"conflicts"` // rows that another node changed concurrently
	Fragments    int64     `json:"fragments"` // changes stored separately because they could not be joined
	LastBatch    int       `json:"last_batch"`
	LastCommit   float64   `json:"last_commit_seconds"`
	Damaged      int       `json:"damaged"` // carts that fail their checksum
	Newer        int       `json:"newer"`   // carts that only a later release can decode
	Connections  int       `json:"connections"`
	Pending      int       `json:"pending"` // carts with changes that are in the journal but not in their snapshot
	Journal      int64     `json:"journal_bytes"`
	Size         int64     `json:"size_bytes,omitempty"` // size of the files or tables, once it is known
	Disk         *Disk     `json:"disk,omitempty"`       // the file system of --data-dir
	DiskError    string    `json:"disk_error,omitempty"` // why it accepts no writes; checked only if it has the ledger
	Standby      *Standby  `json:"standby,omitempty"`    // nil unless this node is in a cluster and uses PostgreSQL

	Latencies cart.Latencies `json:"-"` // commit latencies
}

// Disk is the size and free space of a file system.
type Disk struct {
	Bytes int64 `json:"bytes"`
	Free  int64 `json:"free_bytes"` // available to users other than root
}

// Nodes returns the number of live nodes in the region. It counts addresses, because a node that restarts quickly is
// listed twice for a few seconds. Counting both entries would later look like the loss of a node.
func (doc *Document) Nodes() int {
	addresses := map[string]bool{ShortName(doc.Node.Name): true}
	for _, m := range doc.Members {
		addresses[ShortName(m.Name)] = true
	}
	return len(addresses)
}

// ClockAbroad returns the linked bridge of the remote region r whose clock differs most from this region's clocks.
// ahead is that difference in seconds, and is negative if the bridge's clock is behind.
func (doc *Document) ClockAbroad(r *Region) (bridge string, ahead float64) {
	for _, l := range r.Bridges {
		if offset := l.ClockOffset - doc.Clock.Offset; l.Up && math.Abs(offset) >= math.Abs(ahead) {
			bridge, ahead = l.Peer, offset
		}
	}
	return bridge, ahead
}

// These are the keys of [Document.Files]: the flags of the files that a node reloads.
const (
	ClusterKeysFile   = "cluster-key-file"
	APIKeysFile       = "api-keys-file"
	CertificateFile   = "tls-cert"
	ProductsFile      = "products"
	CatalogFile       = "catalog"
	JWKSFile          = "jwks"
	JWTSecretFile     = "jwt-secret-file"
	WebhookSecretFile = "webhook-secret-file"
)

// File is the status of a reloaded file. Its counters begin at startup.
type File struct {
	Changes     int64  `json:"changes"`
	Failures    int64  `json:"failures"`                // changes after which the file was invalid
	LastError   string `json:"last_error,omitempty"`    // why the file is currently invalid
	GoodAtStart bool   `json:"good_at_start,omitempty"` // a restart would accept the file despite LastError
	PartlyTaken bool   `json:"partly_taken,omitempty"`  // its valid lines are in use instead of the previous contents

	Fallback *Fallback `json:"fallback,omitempty"` // nil unless the contents that are in use have a copy
}

// Fallback describes the copy of the last accepted products file.
type Fallback struct {
	InUse    bool      `json:"in_use"` // the node started with it, and has accepted no file since
	Modified time.Time `json:"modified"`
}

// Summary returns the first line of LastError, with a pointer to the log if there are more.
func (s File) Summary() string {
	if first, _, more := strings.Cut(s.LastError, "\n"); more {
		return first + " (the log has more)"
	}
	return s.LastError
}
