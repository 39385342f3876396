package gossip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"cartd/gossip/replication"
	"cartd/internal/base/pack"
)

// hello is the first frame that each side sends on a link.
type hello struct {
	label string
	replication.Member
}

const (
	maxHello       = 1 << 10 // bytes
	helloFields    = 9       // later versions may append fields
	minHelloFields = 8       // the format before the bridge flag was added
	maxLabel       = 64      // bytes
)

// Reasons for rejecting a hello.
var (
	errLabel  = errors.New("gossip label mismatch")
	errRegion = errors.New("region mismatch")
	errBridge = errors.New("a link between regions needs a bridge at both ends") // transient: some nodes learn of a bridge change late
	errWire   = errors.New("no common wire version")
)

func appendHello(b []byte, h hello) []byte {
	b = pack.AppendArray(b, helloFields)
	b = pack.AppendUint(b, h.MinWire)
	b = pack.AppendUint(b, h.MaxWire)
	b = pack.AppendString(b, h.label)
	b = pack.AppendUint(b, h.Start)
	b = pack.AppendString(b, h.Name)
	b = pack.AppendString(b, h.Region)
	b = pack.AppendString(b, h.Zone)
	b = pack.AppendString(b, h.LinkAddr)
	return pack.AppendBool(b, h.Bridge)
}

// decodeHello decodes and validates a hello. It ignores fields added by later versions.
func decodeHello(b []byte) (hello, error) {
	r := pack.NewReader(b, replication.ErrMalformed)
	fields := r.Array(1)
	if fields < minHelloFields {
		r.Failf("hello has only %d fields", fields)
	}
	h := hello{Member: replication.Member{MinWire: r.Uint(), MaxWire: r.Uint()}}
	h.label = r.Text(maxLabel)
	h.Start = r.Uint()
	h.Name = r.Text(maxName)
	h.Region = r.Text(maxPlace)
	h.Zone = r.Text(maxPlace)
	h.LinkAddr = r.Text(maxLinkAddr)
	if fields >= helloFields {
		h.Bridge = r.Bool()
	}
	if r.Err() != nil {
		return hello{}, r.Err()
	}
	h.State = replication.Joining // the actual state comes from memberlist
	return h, checkMember(h.Member)
}

// exchangeHello sends this node's hello and reads the peer's.
func exchangeHello(conn io.ReadWriter, ours hello) (theirs hello, err error) {
	b := appendHello(make([]byte, frameHeader, maxHello), ours)
	binary.BigEndian.PutUint32(b, uint32(len(b)-frameHeader))
	if _, err := conn.Write(b); err != nil {
		return hello{}, err
	}
	b, err = readFrame(conn, b[:0], maxHello)
	if err != nil {
		return hello{}, err
	}
	return decodeHello(b)
}

// negotiate returns the highest wire version that both sides support. It fails if there is none, if the labels differ,
// or if the regions differ and the two nodes are not both bridges.
func (h hello) negotiate(theirs hello) (wire uint64, err error) {
	wire = min(h.MaxWire, theirs.MaxWire)
	switch {
	case theirs.label != h.label:
		return 0, fmt.Errorf("%w: the peer has %q, this node has %q", errLabel, theirs.label, h.label)
	case theirs.Region != h.Region && h.Bridge != theirs.Bridge:
		return 0, fmt.Errorf("%w: the peer is in %q, this node is in %q", errBridge, theirs.Region, h.Region)
	case theirs.Region != h.Region && !h.Bridge:
		return 0, fmt.Errorf("%w: the peer is in %q, this node is in %q", errRegion, theirs.Region, h.Region)
	case wire < max(h.MinWire, theirs.MinWire):
		return 0, fmt.Errorf("%w: the peer supports %d to %d, this node %d to %d", errWire,
			theirs.MinWire, theirs.MaxWire, h.MinWire, h.MaxWire)
	}
	return wire, nil
}
