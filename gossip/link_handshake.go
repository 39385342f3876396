package gossip

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/pack"
)

// maxHalfOpen is the maximum number of accepted connections at the link port that have not completed their handshake
// and hello.
const maxHalfOpen = 128

// handshakeResult holds the facts about a peer that the TLS handshake and the hello establish.
type handshakeResult struct {
	peer              replication.Member
	remote            bool
	wire              uint64
	peerKey, localKey Fingerprint
}

// handshakeDialed authenticates an outgoing connection to the process with start id peer and exchanges hellos. The
// caller must run the returned link. On failure, raw is closed.
func (ls *links) handshakeDialed(ctx context.Context, raw net.Conn, ours hello, peer uint64) (*link, error) {
	id := ls.credentials()
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	conn, err := id.dial(ctx, raw, peer, linkProtocol)
	var in handshakeResult
	if err == nil {
		in, err = ls.exchangeHellos(conn, ours)
	}
	if err != nil && ctx.Err() == nil {
		ls.reject(raw, err)
	}
	canceled := !stop()
	if canceled || err != nil {
		_ = raw.Close()
		return nil, errors.Join(ctx.Err(), err)
	}
	return newLink(in, conn.Conn, ls.core), nil
}

// serveAccepted authenticates an incoming connection. Depending on the negotiated protocol, it then runs a link on the
// connection or passes it to serveOther.
func (ls *links) serveAccepted(ctx context.Context, raw net.Conn, ours hello, serveOther func(authConn) error) {
	defer func() { _ = raw.Close() }()
	id := ls.credentials()
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	conn, err := id.handshake(ctx, tls.Server(raw, id.server()))
	isOther := err == nil && conn.protocol != linkProtocol
	var in handshakeResult
	if err == nil && !isOther {
		in, err = ls.exchangeHellos(conn, ours)
		if isHangUp(err) { // a node has dialed this one's predecessor
			ls.halfOpen.remove(raw)
			stop()
			return
		}
	}
	if !ls.halfOpen.remove(raw) {
		return // evicted: already closed and counted
	}
	if isOther {
		defer stop()
		if err := serveOther(conn); err != nil && ctx.Err() == nil {
			ls.reject(raw, err)
		}
		return
	}
	if err == nil && in.peer.Start >= ours.Start {
		err = fmt.Errorf("%w: %s dialed this node, but the node with the smaller start id must dial", errIdentity, in.peer.Name)
	}
	if err != nil && ctx.Err() == nil {
		ls.reject(raw, err)
	}
	canceled := !stop()
	if canceled || err != nil {
		return
	}
	err = ls.run(newLink(in, conn.Conn, ls.core))
	if !errors.Is(err, errRenewed) {
		return
	}
	if err := raw.SetDeadline(time.Now().Add(handshakeTimeout)); err == nil {
		stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
		defer stop()
		_, _ = io.Copy(io.Discard, raw) // wait until the peer has switched and closes the connection
	}
}

// exchangeHellos exchanges hellos and validates the peer's. It runs under the deadline of the TLS handshake, and clears
// that deadline on success.
func (ls *links) exchangeHellos(conn authConn, ours hello) (in handshakeResult, err error) {
	h, err := exchangeHello(conn, ours)
	if err != nil {
		return in, err
	}
	if conn.peer != h.Start {
		return in, fmt.Errorf("%w: the certificate has start id %s, but the hello names %s", errIdentity, formatStart(conn.peer), h.Name)
	}
	in.peerKey, in.localKey = conn.peerKey, conn.localKey
	in.remote = h.Region != ours.Region
	in.wire, err = ours.negotiate(h)
	if err != nil {
		return in, err
	}
	in.peer, err = ls.find(h.Member)
	if err != nil {
		return in, err
	}
	return in, conn.SetDeadline(time.Time{})
}

// isHangUp reports whether the peer has closed the connection between two messages.
func isHangUp(err error) bool {
	_, isNetError := errors.AsType[*net.OpError](err)
	isReset := isNetError && !errors.Is(err, os.ErrDeadlineExceeded)
	return isReset || errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe)
}

// reject classifies and counts a failed connection. It ignores expected failures: shutdown, a key removal, a refusal
// that admission has logged, disagreement about which nodes are bridges, and a peer's restart.
func (ls *links) reject(conn net.Conn, err error) {
	if errors.Is(err, errBridge) {
		return
	}
	if other, ok := errors.AsType[otherProcessError](err); ok && !ls.rejections.outlastsRestart(other.want) {
		return
	}

	var (
		record tls.RecordHeaderError
		verify *tls.CertificateVerificationError
		op     *net.OpError
		why    = linkSilent // the connection was closed or timed out
	)
	isNetError := errors.As(err, &op)
	switch {
	case errors.Is(err, errProtocol):
		why = linkProtocols
	case errors.Is(err, errUnknownPeer):
		why = linkStranger
	case errors.Is(err, errTooManyConns):
		why = linkCrowd
	case errors.Is(err, errStopped), errors.Is(err, errKeyRemoved), errors.Is(err, errDatabase):
		return
	case errors.Is(err, errIdentity):
		why = linkIdentity
	case errors.Is(err, errConflict):
		why = linkConflict
	case errors.Is(err, errLabel):
		why = linkLabel
	case errors.Is(err, errRegion):
		why = linkRegion
	case errors.Is(err, errWire):
		why = linkWire
	case errors.Is(err, replication.ErrMalformed), errors.Is(err, errFrame):
		why = linkHello
	case errors.As(err, &record):
		why = linkPlaintext
	case errors.As(err, &verify), isNetError && op.Op == "remote error":
		why = linkCertificate // either side rejected the other's certificate
	case isNetError, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.ErrClosedPipe):
	case errors.Is(err, errHandshake):
		why = linkHandshake
	}
	ls.rejections.add(why, conn.RemoteAddr().String(), err)
}

// hello is the first frame that each side sends on a link.
type hello struct {
	label string
	replication.Member
}

const (
	maxHello    = 1 << 10 // bytes
	helloFields = 9       // later versions may append fields
	maxLabel    = 64      // bytes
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
	if fields < helloFields {
		r.Failf("hello has only %d fields", fields)
	}
	h := hello{Member: replication.Member{MinWire: r.Uint(), MaxWire: r.Uint()}}
	h.label = r.Text(maxLabel)
	h.Start = r.Uint()
	h.Name = r.Text(maxName)
	h.Region = r.Text(maxPlace)
	h.Zone = r.Text(maxPlace)
	h.LinkAddr = r.Text(maxLinkAddr)
	h.Bridge = r.Bool()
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
		return 0, fmt.Errorf("%w: %s supports %d to %d, this node %d to %d", errWire,
			theirs.Name, theirs.MinWire, theirs.MaxWire, h.MinWire, h.MaxWire)
	}
	return wire, nil
}
