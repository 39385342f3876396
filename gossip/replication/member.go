package replication

import "encoding/hex"

// Member describes a process in the cluster.
type Member struct {
	Start  uint64 // start id, chosen at random on startup, so a restarted process is a different holder
	Name   string // process name, unique in the cluster
	Region string
	Zone   string // failure domain; empty if zones are not used
	State  MemberState

	LinkAddr   string // host:port of the link listener
	GossipAddr string // host:port of the memberlist in the pool that reported this member
	APIAddr    string // host:port of the HTTP API

	MinWire, MaxWire uint64 // range of supported wire versions

	Keys []Fingerprint // fingerprints of the cluster keys, active key first; empty if the process does not publish them

	WANAddr string // host:port of the WAN memberlist; empty if there is none, and in members reported by the WAN pool
	Bridge  bool   // the process is a bridge; set only in members reported by the WAN pool or by a link
}

// MemberState is a stage in a member's life cycle.
type MemberState uint8

// The states of a member.
const (
	Joining MemberState = iota + 1
	Active
	Draining // about to stop; no longer counts as a holder
)

// The range of wire versions that this release supports. MaxWire is raised by every change that adds a route, field,
// frame type or context format. See [Core.Wire], and docs/upgrading.md#mixed-releases for what each version added.
const (
	MinWire = 1
	MaxWire = 5
)

// MaxPlace is the maximum length of a region or zone name, in bytes.
const MaxPlace = 64

// Fingerprint is a short hash by which operators identify a cluster key. It does not reveal the key.
type Fingerprint [4]byte

// String returns the fingerprint as 8 hexadecimal digits.
func (f Fingerprint) String() string { return hex.EncodeToString(f[:]) }
