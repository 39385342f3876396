package status

import (
	"math"
	"strings"
	"time"

	"cartd/cart"
	"cartd/gossip"
)

// Document is a reading of a node, which /debug/cluster shows and the metrics are made of. Durations are in
// seconds.
type Document struct {
	Version string            `json:"version"`
	Time    time.Time         `json:"time"` // of the node, when this was read
	Ready   bool              `json:"ready"`
	Checks  map[string]string `json:"checks"`

	// Of a node of a cluster.
	Node     *Member         `json:"node,omitempty"` // this one
	Members  []Member        `json:"members"`        // the others that are alive
	Links    []Link          `json:"links"`          // with them, and with those that went away a moment ago
	Linked   int             `json:"linked"`         // nodes that can hold a write at present, beside this one
	Needed   int             `json:"needed"`         // of those, for a write to be acknowledged without the database
	Counters gossip.Counters `json:"counters"`       // of all links since the start
	Clock    Clock           `json:"clock"`
	Slots    *Slots          `json:"slots,omitempty"`
	Forwards Forwards        `json:"forwards"`
	Refused  Refused         `json:"refused"`

	Wire     uint64   `json:"wire,omitempty"`     // the greatest version that all nodes of all regions know
	Outdated []string `json:"outdated,omitempty"` // nodes that know less than this one, or regions that have such

	// Of a node that reaches other regions.
	WANAddress string   `json:"wan_address,omitempty"`
	WANSeeds   int      `json:"wan_seeds,omitempty"`   // addresses of --join-wan
	WANMembers []Member `json:"wan_members,omitempty"` // the other nodes of all regions that are alive
	WANStrays  []string `json:"wan_strays,omitempty"`  // names of those that say they are of this region, and have not been in it for 3 minutes
	Regions    []Region `json:"regions,omitempty"`     // the others
	Abroad     int      `json:"abroad"`                // processes there that can hold a write at present

	WANSeedsStale    bool     `json:"wan_seeds_stale,omitempty"`   // no node of another region answers at the addresses of --join-wan
	ForgottenRegions []string `json:"forgotten_regions,omitempty"` // that nobody misses any more
	RecalledRegions  []string `json:"recalled_regions,omitempty"`  // not heard of since the start, that count as they were before it
	AwaitsRegions    bool     `json:"awaits_regions,omitempty"`    // none is known or recalled, so nothing new is used

	Durability *Durability `json:"durability,omitempty"` // nil unless --durability names regions

	Streams int64           `json:"streams"`         // of events, that clients have open here
	Files   map[string]File `json:"files,omitempty"` // that are read again when they change, by their flags

	Carts *Carts `json:"carts,omitempty"` // nothing until the store is open
	Store *Store `json:"store,omitempty"`

	Customers *Customers `json:"customers,omitempty"` // nothing without a customer key
	Checkout  *Checkout  `json:"checkout,omitempty"`  // nothing without a ledger
}

// Durability is the durability of writes that name none.
type Durability struct {
	Configured string `json:"configured"` // --durability
	Effective  string `json:"effective"`  // lower if regions were forgotten
	Regions    int    `json:"regions"`    // that must hold such a write, including this one
}

// Member is a process of the region.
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

	Keys []string `json:"keys"` // fingerprints of its cluster keys, of the one in use first

	Bridge bool `json:"bridge,omitempty"` // it talks to other regions; said of this node, and of those of all regions
}

// Region is another region. Only a bridge has links with it.
type Region struct {
	Region    string    `json:"region"`
	Reachable bool      `json:"reachable"`          // from this node, whoever the way goes by
	Since     time.Time `json:"since"`              // that is so, or not
	Via       string    `json:"via,omitempty"`      // the peer that the way goes by
	RoundTrip float64   `json:"round_trip_seconds"` // by the fastest link of this node; 0 where it has none
	Bridges   []Link    `json:"bridges"`

	Sites       int              `json:"sites"`             // that own slots there
	Processes   int              `json:"processes"`         // that run there
	NeedSync    int              `json:"need_sync"`         // of these, to be compared with this one, since something may have been lost
	NeedSyncFor float64          `json:"need_sync_seconds"` // for how long there have been such
	Repairing   int              `json:"repairing"`         // of these, being compared
	OwedStates  int              `json:"owed_states"`
	Crossings   gossip.Crossings `json:"crossings"`
	Repairs     gossip.Counters  `json:"repairs"` // with the processes there

	Lag float64 `json:"lag_seconds"` // the greatest age of what arrived from there in the last 10 to 20 s

	Unfilled int  `json:"unfilled_slots"` // that were never compared with it
	Divided  bool `json:"divided"`        // its bridges tell of different processes

	Lags cart.Latencies `json:"-"` // since the start
}

// Linked returns how many links of this node with the region are up.
func (r *Region) Linked() (n int) {
	for _, l := range r.Bridges {
		if l.Up {
			n++
		}
	}
	return n
}

// Link is the link with a peer, up or not. The backlog is what waits to be sent or acknowledged.
type Link struct {
	Peer      string    `json:"peer"` // its name
	StartID   string    `json:"start_id"`
	Up        bool      `json:"up"`
	Draining  bool      `json:"draining,omitempty"` // the peer is about to leave: what it holds does not count
	Since     time.Time `json:"since,omitzero"`     // when it came up
	Key       string    `json:"key,omitempty"`      // fingerprint of the one that the peer proved itself with
	Dialled   bool      `json:"dialled"`            // by this node
	Failures  uint64    `json:"dial_failures"`      // since it was up for a while
	LastError string    `json:"last_error,omitempty"`

	RoundTrip     float64 `json:"round_trip_seconds"`
	BacklogItems  int     `json:"backlog_items"`
	BacklogBytes  int     `json:"backlog_bytes"`
	Lag           float64 `json:"lag_seconds"` // age of the oldest of the backlog
	UnackedFrames int     `json:"unacknowledged_frames"`
	UnackedBytes  int     `json:"unacknowledged_bytes"`
	OwedStates    int     `json:"owed_states"` // whole carts that the peer is to get
	NeedsSync     bool    `json:"needs_sync"`
	Covered       bool    `json:"covered,omitempty"` // it was given what the database lacks
	Repairing     bool    `json:"repairing"`
	ClockOffset   float64 `json:"clock_offset_seconds"` // of the peer's clock from this node's

	Counters gossip.Counters `json:"counters"` // since the peer was met
}

// Clock is how the clock of a node compares with those of its peers.
type Clock struct {
	Offset float64 `json:"offset_seconds"` // of the others' clocks, their median
	Bad    bool    `json:"bad"`            // most of them are more than a minute off
}

// Slots is how the slots that carts are in are placed, as far as this node knows.
type Slots struct {
	Sites           int    `json:"sites"`            // addresses whose nodes own slots, those lost a moment ago included
	Own             int    `json:"own"`              // slots that this node owns
	Held            int    `json:"held"`             // that it keeps until their owners have what it has of them
	UnderReplicated int    `json:"under_replicated"` // with so few live owners that writes need another node, or the database
	Gained          uint64 `json:"gained"`           // that it came to own, since the start
	Lost            uint64 `json:"lost"`             // that it ceased to own, since the start
}

// Forwards counts requests for carts, since the start.
type Forwards struct {
	Forwarded uint64 `json:"forwarded"`  // this node does not own the cart, and an owner answered
	TakenOver uint64 `json:"taken_over"` // no owner answered, and this node did
	Unheeded  uint64 `json:"unheeded"`   // times that an owner was asked and did not answer
	ForOthers int64  `json:"for_others"` // another node passed it on, and this one answered
}

// Refused counts what came from elsewhere and was not taken, by reason, since the start.
type Refused struct {
	Network     map[string]uint64  `json:"network"`                    // at the peer ports
	NetworkLast time.Time          `json:"network_last,omitzero"`      // when there was the last of these
	Payloads    map[string]int64   `json:"payloads"`                   // changes of carts, from peers
	PayloadsFor map[string]float64 `json:"payloads_seconds,omitempty"` // for how long such refusals have gone on, where they do
	Crossings   uint64             `json:"crossings"`                  // between regions, from peers that may not send them, or about unknown ones
}

// Carts counts the carts of a node, and the writes to them.
type Carts struct {
	Resident        int64   `json:"resident"`
	MemoryBytes     int64   `json:"memory_bytes"`
	Evicted         int64   `json:"evicted"`
	Unsaved         int     `json:"unsaved"` // the store lacks something of them
	OldestUnsaved   float64 `json:"oldest_unsaved_seconds"`
	UnderReplicated int     `json:"under_replicated"` // of these: too few nodes are known to hold what the database lacks
	FlushPause      float64 `json:"flush_pause_seconds"`
	Indexed         bool    `json:"indexed"`
	Repeated        int64   `json:"repeated_payloads"` // changes from peers that told nothing new

	Retained Retained `json:"retained"`

	// Writes since the start.
	AckedByPeers    int64 `json:"acknowledged_by_peers"`
	AckedByDatabase int64 `json:"acknowledged_by_database"`
	NotDurable      int64 `json:"refused_not_durable"` // neither held them in time
	Hedges          int64 `json:"hedges"`              // that went to the database because peers were late
	AskedAbroad     int64 `json:"asked_abroad"`        // times that other regions were asked to hold a cart
}

// Retained is what was saved within --database-lag, and is remembered for a failover.
type Retained struct {
	Carts   int   `json:"carts"`
	Bytes   int64 `json:"bytes"`
	Dropped int64 `json:"dropped"` // early, for want of memory; since the start
	Resaved int64 `json:"resaved"` // since the start
}

// Store is how the database, or the file, is doing.
type Store struct {
	Kind         string    `json:"kind"` // postgres or sqlite
	At           string    `json:"at"`
	Reachable    bool      `json:"reachable"`
	AwaySince    time.Time `json:"away_since,omitzero"` // while it cannot be reached
	Outages      int64     `json:"outages"`
	LastError    string    `json:"last_error,omitempty"`
	StalledSince time.Time `json:"stalled_since,omitzero"` // while it takes no commit, reachable or not
	StalledBy    string    `json:"stalled_by,omitempty"`
	EmptiedSince time.Time `json:"emptied_since,omitzero"` // until it is restored or accepted; by its own clock
	Recovering   bool      `json:"recovering,omitempty"`   // it may have gone back in time, and is being given what it lacks
	RefusedCarts int       `json:"refused_carts"`          // of which it refuses something, though it takes the rest
	RefusedBy    string    `json:"refused_by,omitempty"`
	Unlisted     string    `json:"unlisted,omitempty"` // why its carts cannot be listed
	Commits      int64     `json:"commits"`
	Changes      int64     `json:"changes"`   // in the commits
	Conflicts    int64     `json:"conflicts"` // rows that another node changed at the same time
	Fragments    int64     `json:"fragments"` // changes kept apart because they could not be joined
	LastBatch    int       `json:"last_batch"`
	LastCommit   float64   `json:"last_commit_seconds"`
	Damaged      int       `json:"damaged"` // carts that fail their checksum
	Newer        int       `json:"newer"`   // carts that only a later release can decode
	Connections  int       `json:"connections"`
	Pending      int       `json:"pending"` // carts whose snapshot is behind the journal
	Journal      int64     `json:"journal_bytes"`
	Size         int64     `json:"size_bytes,omitempty"` // of its files or tables, once that is known
	Disk         *Disk     `json:"disk,omitempty"`       // of --data-dir

	Latencies cart.Latencies `json:"-"` // of the commits
}

// Disk is the room on a file system.
type Disk struct {
	Bytes int64 `json:"bytes"`
	Free  int64 `json:"free_bytes"` // for users other than root
}

// Nodes returns how many of the region are alive. One that was restarted at once is listed twice for some seconds: to count
// both would look like a loss afterwards.
func (doc *Document) Nodes() int {
	addresses := map[string]bool{ShortName(doc.Node.Name): true}
	for _, m := range doc.Members {
		addresses[ShortName(m.Name)] = true
	}
	return len(addresses)
}

// ClockAbroad returns the bridge of another region whose clock is furthest from those of this one, as far as this node has a
// link with it, and how far it is ahead of them.
func (doc *Document) ClockAbroad(r *Region) (bridge string, ahead float64) {
	for _, l := range r.Bridges {
		if offset := l.ClockOffset - doc.Clock.Offset; l.Up && math.Abs(offset) >= math.Abs(ahead) {
			bridge, ahead = l.Peer, offset
		}
	}
	return bridge, ahead
}

// The files that a node reads again, named after their flags.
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

// File tells how a file was read since the start.
type File struct {
	Changes     int64  `json:"changes"`
	Failures    int64  `json:"failures"`                // changes that left it no good
	LastError   string `json:"last_error,omitempty"`    // why it is no good at present
	GoodAtStart bool   `json:"good_at_start,omitempty"` // in spite of LastError
	PartlyTaken bool   `json:"partly_taken,omitempty"`  // its good lines are in use, not what was in it before
}

// Summary returns why the file is no good in one line, or "".
func (s File) Summary() string {
	if first, _, more := strings.Cut(s.LastError, "\n"); more {
		return first + " (the log has more)"
	}
	return s.LastError
}
