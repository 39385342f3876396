package gossip

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"cartd/gossip/replication"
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
	conn, err := id.handshake(ctx, tls.Client(raw, id.client(peer, linkProtocol)))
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
// connection or passes it to serveRequests.
func (ls *links) serveAccepted(ctx context.Context, raw net.Conn, ours hello, serveRequests func(authConn) error) {
	defer func() { _ = raw.Close() }()
	id := ls.credentials()
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	conn, err := id.handshake(ctx, tls.Server(raw, id.server()))
	forRequests := err == nil && conn.protocol == requestProtocol
	var in handshakeResult
	if err == nil && !forRequests {
		in, err = ls.exchangeHellos(conn, ours)
	}
	if !ls.halfOpen.remove(raw) {
		return // evicted: already closed and counted
	}
	if forRequests {
		defer stop()
		if err := serveRequests(conn); err != nil && ctx.Err() == nil {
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

// reject classifies and counts a failed connection. It ignores expected failures: shutdown, a key removal, and
// disagreement about which nodes are bridges.
func (ls *links) reject(conn net.Conn, err error) {
	if errors.Is(err, errBridge) {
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
	case errors.Is(err, errStopped), errors.Is(err, errKeyRemoved):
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
