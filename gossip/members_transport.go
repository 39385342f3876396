package gossip

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"

	"github.com/hashicorp/memberlist"
)

// maxStreams is the number of streams that may be at their first message.
const maxStreams = 32

// keyRefusedTag is all that an active node answers to a stream under another key; no message of memberlist begins so.
// Without it a node with an old key could not tell its region from one that is down.
const keyRejectedTag = 253

var errKeyRejected = errors.New("the peer rejected the cluster key")

// transport is the gossip port: the datagrams and the streams of memberlist. Nothing reaches
// memberlist that was not encrypted with a key and under the label of the cluster, so that what it
// allocates, decodes and logs, peers alone decide. It decrypts again what was found good here.
type transport struct {
	network    Network
	gate       *gate
	rejections *rejections
	state      func() replication.MemberState // of this process
	address    netip.AddrPort                 // to advertise

	udp      PacketConn
	tcp      net.Listener
	packets  chan *memberlist.Packet
	streams  chan net.Conn
	halfOpen halfOpen

	ctx     context.Context // ends with Shutdown
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex
	open map[*stream]struct{} // nil after Shutdown
}

var _ memberlist.NodeAwareTransport = (*transport)(nil)

// openTransport opens the gossip port of the options, behind the gate.
func openTransport(ctx context.Context, o Options, gate *gate, rejected *rejections, state func() replication.MemberState) (*transport, error) {
	tcp, udp, err := listenBoth(ctx, o.Network, o.GossipListen)
	if err != nil {
		return nil, err
	}
	address, err := advertise(ctx, tcp.Addr(), o.AdvertiseHost)
	if err != nil {
		return nil, errors.Join(err, tcp.Close(), udp.Close())
	}
	t := &transport{
		network:    o.Network,
		gate:       gate,
		rejections: rejected,
		state:      state,
		address:    address,
		udp:        udp,
		tcp:        tcp,
		packets:    make(chan *memberlist.Packet),
		streams:    make(chan net.Conn),
		open:       make(map[*stream]struct{}),
	}
	t.halfOpen = halfOpen{limit: maxStreams, onEvict: func(conn net.Conn) {
		rejected.add(gossipCrowd, conn.RemoteAddr().String(), errTooManyConns)
	}}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.running.Go(t.receive)
	t.running.Go(func() { acceptAll(t.ctx, t.tcp, t.accept) })
	return t, nil
}

// receive hands the datagrams to memberlist.
func (t *transport) receive() {
	const maxDatagram = 64 << 10
	b := make([]byte, maxDatagram)
	for {
		n, from, err := t.udp.ReadFromUDPAddrPort(b)
		at := time.Now()
		if err != nil {
			if !retry.Sleep(t.ctx, 5*time.Millisecond) {
				return
			}
			continue
		}
		if err := t.gate.checkPacket(b[:n]); err != nil {
			t.rejections.add(reasonFor(err), from.String(), err)
			continue
		}
		packet := &memberlist.Packet{Buf: bytes.Clone(b[:n]), From: net.UDPAddrFromAddrPort(from), Timestamp: at}
		select {
		case t.packets <- packet:
		case <-t.ctx.Done():
			return
		}
	}
}

// accept hands a stream to memberlist, once its first message is there and good. A stream has one message each way.
func (t *transport) accept(conn net.Conn) {
	s := &stream{Conn: conn, transport: t}
	if !t.track(s) {
		return
	}
	t.halfOpen.add(s)
	t.running.Go(func() {
		err := s.SetDeadline(time.Now().Add(handshakeTimeout))
		if err == nil {
			s.unread, err = t.gate.readStream(conn)
		}
		if !t.halfOpen.remove(s) {
			return // closed, and counted
		}
		if err != nil {
			if t.ctx.Err() == nil {
				t.rejections.add(reasonFor(err), conn.RemoteAddr().String(), err)
			}
			if errors.Is(err, errKey) && t.state() == replication.Active {
				_, _ = s.Write([]byte{keyRejectedTag}) // who sent it may be gone
			}
			_ = s.Close()
			return
		}
		select {
		case t.streams <- s:
		case <-t.ctx.Done():
			_ = s.Close()
		}
	})
}

// track adds a stream to those that Shutdown closes, or closes it after Shutdown.
func (t *transport) track(s *stream) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		_ = s.Conn.Close()
		return false
	}
	t.open[s] = struct{}{}
	return true
}

// stream is a stream of memberlist. One message is read from it.
type stream struct {
	net.Conn
	transport *transport
	unread    []byte // of a stream that was accepted: the message
	remaining int    // of one that was dialled: the bytes that the answer may still have
}

func (s *stream) Read(b []byte) (n int, err error) {
	switch {
	case len(s.unread) > 0:
		n = copy(b, s.unread)
		s.unread = s.unread[n:]
	case s.remaining > 0:
		n, err = s.Conn.Read(b[:min(len(b), s.remaining)])
		if s.remaining == maxStream && n > 0 && b[0] == keyRejectedTag {
			return 0, errKeyRejected
		}
		s.remaining -= n
	default:
		err = io.EOF
	}
	return n, err
}

func (s *stream) Close() error {
	s.transport.mu.Lock()
	delete(s.transport.open, s)
	s.transport.mu.Unlock()
	return s.Conn.Close()
}

// FinalAdvertiseAddr returns the address that others reach this port at. It was settled before.
func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.address.Addr().Unmap().AsSlice(), int(t.address.Port()), nil
}

// WriteTo sends a datagram.
func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return time.Time{}, err
	}
	_, err = t.udp.WriteToUDPAddrPort(b, to)
	return time.Now(), err
}

// WriteToAddress sends a datagram.
func (t *transport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	return t.WriteTo(b, a.Addr)
}

// PacketCh returns the datagrams that came.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the streams that came.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// DialTimeout opens a stream.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := dialWithin(t.ctx, t.network, addr, timeout)
	if err != nil {
		return nil, err
	}
	s := &stream{Conn: conn, transport: t, remaining: maxStream}
	if !t.track(s) {
		return nil, net.ErrClosed
	}
	return s, nil
}

// DialAddressTimeout opens a stream. Only a join dials an address without a node name. It gives up after dialTime instead of
// memberlist's 10 or 30 s, because the kernel's SYN backoff would otherwise hide a healed partition for seconds.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if a.Name == "" {
		timeout = min(timeout, dialTimeout)
	}
	return t.DialTimeout(a.Addr, timeout)
}

// Shutdown closes the port and every stream, and returns when nothing of the transport runs any more.
func (t *transport) Shutdown() error {
	t.cancel()
	err := errors.Join(t.tcp.Close(), t.udp.Close())
	t.mu.Lock()
	open := t.open
	t.open = nil
	t.mu.Unlock()
	for s := range open {
		_ = s.Conn.Close()
	}
	t.running.Wait()
	return err
}
