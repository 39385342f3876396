package gossip

import (
	"cmp"
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"

	"cartd/gossip/replication"

	"github.com/hashicorp/memberlist"
)

// Options configures a [Node]. Keys and Carts are required.
type Options struct {
	// Member describes this process. Set Region, Zone, APIAddr and State, which defaults to Joining. If Start is 0, a
	// random start id is used. The node fills in the other fields.
	Member replication.Member

	Keys          Keyring
	Label         string   // cluster name of at most 64 bytes; nodes with another are rejected (default "cartd")
	GossipListen  string   // host:port for memberlist, UDP and TCP; port 0 selects a free port
	LinkListen    string   // host:port for links; port 0 selects a free port
	AdvertiseHost string   // host that peers dial (default: the listeners' address, or the first private address)
	Join          []string // seeds: host:port of other nodes' gossip ports
	WANListen     string   // host:port for the WAN pool, UDP and TCP (default: no cross-region replication)
	JoinWAN       []string // host:port of other nodes' WAN ports; those of this region are found automatically
	AdvertiseWAN  string   // host that remote regions dial, for gossip and links (default AdvertiseHost)

	Replicas int // number of owners of each cart in the region (default 3)
	Tolerate int // number of nodes that may fail at once (default 1)
	Carts    replication.Carts
	Log      replication.LogCarts // nil unless the region's nodes share a store that keeps a change log
	Database Database             // the shared store, if any; nodes with another one are not admitted
	Network  Network              // default Internet
	Logger   *slog.Logger

	LocalStore bool // see [replication.CoreOptions]

	tune func(*memberlist.Config)

	wanPool bool // these options configure the WAN pool
}

// withDefaults fills in the defaults and validates the options.
func (o Options) withDefaults() (Options, error) {
	if o.Label == "" {
		o.Label = "cartd"
	}
	if o.Replicas == 0 {
		o.Replicas = 3
	}
	if o.Tolerate == 0 {
		o.Tolerate = 1
	}
	if o.Member.State == 0 {
		o.Member.State = replication.Joining
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Network == nil {
		o.Network = Internet{}
	}
	for o.Member.Start == 0 {
		var b [8]byte
		crand.Read(b[:])
		o.Member.Start = binary.BigEndian.Uint64(b[:])
	}
	o.Member.MinWire, o.Member.MaxWire = replication.MinWire, replication.MaxWire
	o.Member.Keys = o.Keys.Fingerprints()
	switch {
	case len(o.Keys.keys) == 0:
		return o, fmt.Errorf("%w: a cluster node needs a cluster key", errNoKey)
	case len(o.Label) > maxLabel:
		return o, fmt.Errorf("label is longer than %d bytes", maxLabel)
	case o.Carts == nil:
		return o, errors.New("missing Options.Carts")
	}
	for _, addr := range slices.Concat(o.Join, o.JoinWAN) {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return o, fmt.Errorf("invalid join address: %w", err)
		}
	}
	return o, nil
}

// forWAN derives the options of the WAN pool from the node's options.
func (o Options) forWAN() Options {
	o.Label += "/wan"
	o.GossipListen = o.WANListen
	o.Join = o.JoinWAN
	o.AdvertiseHost = cmp.Or(o.AdvertiseWAN, o.AdvertiseHost)
	o.wanPool = true
	return o
}
