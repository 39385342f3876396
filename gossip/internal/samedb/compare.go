package samedb

import (
	"context"
	"encoding/binary"
	"io"
	"math"
	"math/rand/v2"
	"time"
)

// Database is a store that the nodes of a region share.
type Database interface {
	// WriteProbe stores a value for at least the duration of a comparison.
	WriteProbe(ctx context.Context, value int64) error
	// FindProbes reports which of two values are stored, as of one snapshot.
	FindProbes(ctx context.Context, own, other int64) (hasOwn, hasOther bool, err error)
}

// Verdict says whether two nodes use the same database.
type Verdict uint8

// The verdicts.
const (
	Unknown Verdict = iota // a node could not use its database, or the database lost a probe
	Same
	Different
	OneWay // exactly one node found its own probe without the other's
)

// Standing says how much weight a node's refusal has. The values are sent to peers, so they must never change.
type Standing uint8

// The standings.
const (
	Newcomer    Standing = 0 // the node has not served yet
	Established Standing = 1
	Excluded    Standing = 2 // a newcomer that an established node keeps out
)

// Result is the outcome of a comparison. Both nodes get the same verdict.
type Result struct {
	Verdict   Verdict
	Standing  Standing // of the peer
	Err       error    // from this node's database
	PeerWrote bool     // the peer could write to its database
}

const (
	statementTimeout = 2 * time.Second
	// Timeout is the deadline that the connection of [Compare] needs: two statements, and time for the messages.
	Timeout = 2*statementTimeout + time.Second
)

// offer is the first message of each side.
type offer struct {
	Probe    int64 // 0 if it could not be written
	Standing Standing
}

// sighting is the second message of each side. Both fields are false if the database failed.
type sighting struct{ Own, Other bool }

// Compare compares db with the database of the peer, which calls Compare at the other end of conn. Both sides send before
// they receive, so conn must be buffered. Compare returns an error only if conn fails.
func Compare(ctx context.Context, conn io.ReadWriter, db Database, standing Standing) (Result, error) {
	probe, failure := writeProbe(ctx, db)
	peer, err := exchange(conn, offer{probe, standing})
	if err != nil {
		return Result{}, err
	}
	result := Result{Standing: peer.Standing, Err: failure, PeerWrote: peer.Probe != 0}
	if probe == 0 || peer.Probe == 0 {
		return result, nil
	}

	ours, failure := findProbes(ctx, db, probe, peer.Probe)
	theirs, err := exchange(conn, ours)
	if err != nil {
		return Result{}, err
	}
	result.Verdict = judge(ours, theirs)
	result.Err = failure
	return result, nil
}

func (s sighting) ownOnly() bool { return s.Own && !s.Other }

func (s sighting) both() bool { return s.Own && s.Other }

func judge(ours, theirs sighting) Verdict {
	switch {
	case ours.ownOnly() && theirs.ownOnly():
		return Different
	case ours.ownOnly(), theirs.ownOnly():
		return OneWay
	case ours.both() && theirs.both():
		return Same
	}
	return Unknown
}

func writeProbe(ctx context.Context, db Database) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	probe := 1 + rand.Int64N(math.MaxInt64)
	if err := db.WriteProbe(ctx, probe); err != nil {
		return 0, err
	}
	return probe, nil
}

func findProbes(ctx context.Context, db Database, own, other int64) (sighting, error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	hasOwn, hasOther, err := db.FindProbes(ctx, own, other)
	if err != nil {
		return sighting{}, err
	}
	return sighting{hasOwn, hasOther}, nil
}

// exchange sends a message and receives the peer's. Messages have a fixed size, and all bytes are valid.
func exchange[M offer | sighting](conn io.ReadWriter, ours M) (theirs M, err error) {
	if err := binary.Write(conn, binary.BigEndian, ours); err != nil {
		return theirs, err
	}
	err = binary.Read(conn, binary.BigEndian, &theirs)
	return theirs, err
}
