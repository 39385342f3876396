package gossip

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"sync"
	"time"
)

// reason says why network input was rejected. Its values appear in metrics and logs.
type reason string

// Reasons at the gossip port.
const (
	gossipLabel      reason = "gossip-label"      // missing label, or that of another cluster
	gossipPlaintext  reason = "gossip-plaintext"  // not encrypted
	gossipKey        reason = "gossip-key"        // encrypted with an unknown key, or corrupted in transit
	gossipCompressed reason = "gossip-compressed" // compressed, which cartd never sends
	gossipSize       reason = "gossip-size"       // a stream declares a length above maxStream
	gossipSilent     reason = "gossip-silent"     // a stream's message timed out or was truncated
	gossipCrowd      reason = "gossip-crowd"      // an unauthenticated stream was evicted by newer ones
	gossipMember     reason = "gossip-member"     // a member has invalid metadata
	gossipRegion     reason = "gossip-region"     // a member is in another region
	gossipConflict   reason = "gossip-conflict"   // a member has a duplicate name or start id
)

// Reasons at the link port and on dialed connections.
const (
	linkPlaintext   reason = "link-plaintext"   // not TLS
	linkCertificate reason = "link-certificate" // the certificate was not issued by a known cluster key
	linkProtocols   reason = "link-protocol"    // missing or unsupported ALPN protocol
	linkHandshake   reason = "link-handshake"   // any other TLS handshake failure
	linkSilent      reason = "link-silent"      // the handshake or hello timed out
	linkCrowd       reason = "link-crowd"       // an unauthenticated connection was evicted, or a peer has too many
	linkHello       reason = "link-hello"       // malformed hello
	linkIdentity    reason = "link-identity"    // the peer is not the process that it claims to be, or that was dialed
	linkStranger    reason = "link-stranger"    // a request connection from a non-member
	linkConflict    reason = "link-conflict"    // duplicate start id
	linkLabel       reason = "link-label"       // the hello has the label of another cluster
	linkRegion      reason = "link-region"      // the hello is from another region
	linkWire        reason = "link-wire"        // no common wire version
	linkReplaced    reason = "link-replaced"    // the peer replaced its link with a new one
	frameSize       reason = "frame-size"       // empty or oversized frame
	frameTruncated  reason = "frame-truncated"  // truncated frame
	frameMalformed  reason = "frame-malformed"  // the core rejected a frame
)

var reasons = []reason{
	gossipLabel, gossipPlaintext, gossipKey, gossipCompressed, gossipSize, gossipSilent, gossipCrowd, gossipMember, gossipRegion,
	gossipConflict, linkPlaintext, linkCertificate, linkProtocols, linkHandshake, linkSilent, linkCrowd, linkHello, linkIdentity,
	linkStranger, linkConflict, linkLabel, linkRegion, linkWire, linkReplaced, frameSize, frameTruncated, frameMalformed,
}

// rejectionLogInterval is the minimum time between log lines for the same reason, so that a sender of garbage cannot
// flood the log.
const rejectionLogInterval = 10 * time.Second

// restartGrace is longer than nodes keep dialing a process that has died.
const restartGrace = 2 * time.Minute

// rejections counts rejected network input by reason. It is safe for concurrent use.
type rejections struct {
	logger *slog.Logger

	mu     sync.Mutex
	counts map[reason]uint64
	last   time.Time // time of the latest rejection
	logged map[reason]time.Time

	replaced map[uint64]span // by start id, when another process answered at its address
}

type span struct{ first, last time.Time }

func newRejections(logger *slog.Logger) *rejections {
	r := &rejections{logger: logger, counts: make(map[reason]uint64), logged: make(map[reason]time.Time)}
	r.replaced = make(map[uint64]span)
	for _, why := range reasons {
		r.counts[why] = 0
	}
	return r
}

// add counts a rejection. It also logs it, at most once per rejectionLogInterval for each reason.
func (r *rejections) add(why reason, from string, err error) {
	now := time.Now()
	r.mu.Lock()
	r.counts[why]++
	r.last = now
	count := r.counts[why]
	last, seen := r.logged[why]
	shouldLog := !seen || now.Sub(last) >= rejectionLogInterval
	if shouldLog {
		r.logged[why] = now
	}
	r.mu.Unlock()
	if !shouldLog {
		return
	}

	log := r.logger.With("reason", string(why), "from", from, "error", err, "refused", count)
	if why == linkWire {
		log.Error("gossip: cannot replicate with a node of an incompatible release, so its carts may differ; " +
			"stop the nodes of the older release, and see cartd status")
		return
	}
	if errors.Is(err, os.ErrDeadlineExceeded) { // the small packets that open a connection have passed
		log.Warn("gossip: rejected a connection or message that timed out; if the sender is one of your nodes, " +
			"check the MTU, because a tunnel may be dropping large packets; otherwise close the ports to outsiders")
		return
	}
	log.Warn("gossip: rejected a connection or message; carts are not affected; " +
		"if this persists, check the sender's key, --join and --region, or close the ports to outsiders")
}

// outlastsRestart notes that another process has answered for a peer, and reports whether a restart can no longer explain that.
func (r *rejections) outlastsRestart(peer uint64) bool {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.replaced, func(_ uint64, s span) bool { return now.Sub(s.last) > restartGrace })

	s, seen := r.replaced[peer]
	if !seen {
		s.first = now
	}
	s.last = now
	r.replaced[peer] = s
	return now.Sub(s.first) > restartGrace
}

// snapshot returns the count for each reason and the time of the latest rejection.
func (r *rejections) snapshot() (counts map[string]uint64, last time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts = make(map[string]uint64, len(r.counts))
	for why, n := range r.counts {
		counts[string(why)] = n
	}
	return counts, r.last
}
