package gossip

import (
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/slots"
)

// Types that have moved to package replication, where they are documented.
//
// Deprecated: Use the names in package replication.
//
//nolint:revive // each is documented under its new name
type (
	Carts           = replication.Carts
	Core            = replication.Core
	CoreOptions     = replication.CoreOptions
	Counters        = replication.Counters
	Crossings       = replication.Crossings
	LinkStatus      = replication.LinkStatus
	Member          = replication.Member
	MemberState     = replication.MemberState
	PlacementStatus = replication.PlacementStatus
	RegionStatus    = replication.RegionStatus
	Status          = replication.Status
	Term            = replication.Term
	Version         = replication.Version
)

// Constants that have moved to package replication.
//
// Deprecated: Use the names in package replication.
const (
	Joining    = replication.Joining
	Active     = replication.Active
	Draining   = replication.Draining
	MinWire    = replication.MinWire
	MaxWire    = replication.MaxWire
	MaxFrame   = replication.MaxFrame
	MaxPayload = replication.MaxPayload
	Slots      = replication.Slots
)

// ErrMalformed has moved to package replication.
//
// Deprecated: Use [replication.ErrMalformed].
var ErrMalformed = replication.ErrMalformed

// SlotOf returns the slot of a cart: the first twelve bits of its id.
//
// Deprecated: Slots are internal to cartd. This function remains for released programs.
func SlotOf(id [16]byte) int { return slots.Of(id) }

// NewCore is the former name of [replication.NewCore].
//
// Deprecated: Use [replication.NewCore].
func NewCore(o CoreOptions) *Core { return replication.NewCore(o) }

// NewTerm is the former name of [replication.NewTerm].
//
// Deprecated: Use [replication.NewTerm].
func NewTerm(joins bool, now time.Time) *Term { return replication.NewTerm(joins, now) }

// BridgesAbroad is the former name of [replication.RemoteBridges].
//
// Deprecated: Use [replication.RemoteBridges].
func BridgesAbroad(self Member, others []Member) []Member {
	return replication.RemoteBridges(self, others)
}
