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

// maxStreams is the maximum number of accepted streams whose first message has not been validated yet.
const maxStreams = 32

// keyRejectedTag is the one-byte reply of an active node to a stream encrypted with an unknown key. No memberlist
// message starts with it. It lets a node with an old key distinguish rejection from an outage of its region.
const keyRejectedTag = 253

var errKeyRejected = errors.New("the peer rejected the cluster key")

// transport implements memberlist's transport on the gossip port. It passes on only the datagrams and streams that the
// gate accepts, so only authenticated peers can make memberlist allocate, decode or log. memberlist then decrypts each
// message a second time.
type transport struct {
	network    Network
	gate       *gate
	rejections *rejections
	state      func() replication.MemberState // returns the state of this process
	address    netip.AddrPort                 // advertised address

	udp      PacketConn
	tcp      net.Listener
	packets  chan *memberlist.Packet
	streams  chan net.Conn
	halfOpen halfOpen

	ctx     context.Context // canceled by Shutdown
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex
	open map[*stream]struct{} // nil after Shutdown
}

var _ memberlist.NodeAwareTransport = (*transport)(nil)

// openTransport opens the gossip port at o.GossipListen and starts receiving on it.
func openTransport(
	ctx context.Context, o Options, gate *gate, rejected *rejections, state func() replication.MemberState,
) (*transport, error) {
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

// receive passes valid datagrams to memberlist until Shutdown.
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

// accept validates the first message of an incoming stream in the background, and then passes the stream to memberlist.
// A stream carries one message in each direction.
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
			return // evicted: already closed and counted
		}
		if err != nil {
			if t.ctx.Err() == nil {
				t.rejections.add(reasonFor(err), conn.RemoteAddr().String(), err)
			}
			if errors.Is(err, errKey) && t.state() == replication.Active {
				_, _ = s.Write([]byte{keyRejectedTag}) // best effort; the sender may be gone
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

// track registers s so that Shutdown closes it. After Shutdown, it closes s and returns false.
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

// stream is a memberlist TCP connection that limits reading to one message.
type stream struct {
	net.Conn
	transport *transport
	unread    []byte // accepted streams: the unread part of the validated message
	remaining int    // dialed streams: how many more bytes the reply may have
}

func (s *stream) Read(b []byte) (n int, err error) {
	switch {
	case len(s.unread) > 0:
		n = copy(b, s.unread)
		s.unread = s.unread[n:]
	case s.remaining > 0:
		n, err = s.Conn.Read(b[:min(len(b), s.remaining)])
		startsReply := s.remaining == maxStream && n > 0
		if startsReply && b[0] == keyRejectedTag {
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

// FinalAdvertiseAddr returns the advertised address, which openTransport has already determined.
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

// PacketCh returns the channel of validated incoming datagrams.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the channel of validated incoming streams.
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

// DialAddressTimeout opens a stream. Only a join dials an address without a node name. It gives up after dialTimeout instead of
// memberlist's 10 or 30 s, because the kernel's SYN backoff would otherwise hide a healed partition for seconds.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if a.Name == "" {
		timeout = min(timeout, dialTimeout)
	}
	return t.DialTimeout(a.Addr, timeout)
}

// Shutdown closes the port and all streams, and waits for the transport's goroutines to exit.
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
