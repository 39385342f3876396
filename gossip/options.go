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

// Options are what a node needs.
type Options struct {
	// Member is this process: Region, Zone, State (by default Joining) and APIAddr. Start is drawn
	// where it is 0, and the rest is filled in.
	Member replication.Member

	Keys          Keyring
	Label         string   // of the cluster: nodes of another one are refused. Default: cartd; 64 bytes at most
	GossipListen  string   // host:port of memberlist, UDP and TCP; port 0 is any
	LinkListen    string   // host:port of the links; port 0 is any
	AdvertiseHost string   // that others reach this process at. Default: that of the listeners, or the first private address
	Join          []string // host:port of gossip ports of others
	WANListen     string   // host:port of the memberlist of all regions, UDP and TCP. Default: none; the region keeps to itself
	JoinWAN       []string // host:port of such ports of others, beside those in the region
	AdvertiseWAN  string   // host that other regions reach this process at, links too. Default: AdvertiseHost

	Replicas int // owners of a cart in the region. Default: 3
	Tolerate int // how many nodes may fail at once. Default: 1
	Carts    replication.Carts
	Network  Network // Default: Internet
	Logger   *slog.Logger

	tune func(*memberlist.Config)

	wanPool bool // the options are those of the pool of all regions
}

// withDefaults returns the options with what was left out, or what is wrong with them.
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

// ofWAN returns the options of the pool of all regions.
func (o Options) forWAN() Options {
	o.Label += "/wan"
	o.GossipListen, o.Join, o.AdvertiseHost = o.WANListen, o.JoinWAN, cmp.Or(o.AdvertiseWAN, o.AdvertiseHost)
	o.wanPool = true
	return o
}
