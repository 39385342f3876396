//nolint:revive // Replicator documents the methods
package source

import (
	"time"

	"cartd/internal/base/lookup"
)

// NoPeers is the [Replicator] of a standalone node. That node is the only one of the only region, so it is the first owner of
// every cart, coordinates, and is always caught up.
type NoPeers struct{}

func (NoPeers) Replicate([16]byte, []byte, func(uint64)) {}
func (NoPeers) Spread([16]byte, []byte, func(uint64))    {}
func (NoPeers) Resend([16]byte, bool) bool               { return false }
func (NoPeers) Offer(uint64, [16]byte, []byte)           {}
func (NoPeers) Mark([16]byte, []byte)                    {}

func (NoPeers) Fetch(_ [16]byte, _ bool, answer func([][]byte, bool))    { go answer(nil, true) }
func (NoPeers) FetchFromHolders(_ [16]byte, answer func([][]byte, bool)) { go answer(nil, true) }
func (NoPeers) AskPeers(_ [16]byte, _ lookup.Reach, done func(lookup.Result)) {
	go done(lookup.Result{})
}
func (NoPeers) AskRegions([16]byte, func(lookup.Result)) int      { return 0 }
func (NoPeers) AskRegionsAhead([16]byte, func(lookup.Result)) int { return 0 }

func (NoPeers) Peers() int                       { return 0 }
func (NoPeers) Alive(uint64) bool                { return false }
func (NoPeers) Home() int                        { return -1 }
func (NoPeers) Rank([16]byte) int                { return 0 }
func (NoPeers) ClockSkew() (time.Duration, bool) { return 0, false }

func (NoPeers) Synced() bool        { return true }
func (NoPeers) CaughtUp() bool      { return true }
func (NoPeers) CoveredPeers() int   { return 0 }
func (NoPeers) HandedOver() bool    { return false }
func (NoPeers) NeedsHandover() bool { return false }

func (NoPeers) HoldsInOtherZone(uint64) bool                   { return false }
func (NoPeers) ReachesOtherZone() bool                         { return false }
func (NoPeers) PrefersOtherZone() bool                         { return false }
func (NoPeers) SendToOtherZone([16]byte, []byte, func(uint64)) {}

func (NoPeers) Cross([16]byte, []byte, bool, func(uint64))     {}
func (NoPeers) CrossAndConfirm([16]byte, []byte, func(string)) {}
func (NoPeers) Abroad() int                                    { return 0 }
func (NoPeers) Regions() int                                   { return 1 }
func (NoPeers) RegionCounts() (remaining, forgotten int)       { return 1, 0 }
func (NoPeers) RemoteRegions() []string                        { return nil }
func (NoPeers) Recalled() []string                             { return nil }
func (NoPeers) RegionsBehind() []string                        { return nil }
func (NoPeers) ReachesAll() bool                               { return true }

func (NoPeers) UsesLog() bool                                             { return true }
func (NoPeers) Coordinates() bool                                         { return true }
func (NoPeers) SetLogReadable(bool)                                       {}
func (NoPeers) Losses(string) (losses uint64, reachable bool)             { return 0, false }
func (NoPeers) QueryRegion(_ string, _ []byte, answer func([]byte, bool)) { go answer(nil, false) }
func (NoPeers) Pulled(string, uint64, int, bool)                          {}
