package gossip

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
	"time"

	"cartd/gossip/replication"
)

const (
	frameHeader  = 4               // bytes; holds the body's length, big endian
	readAhead    = 16 << 10        // bytes; the maximum size of a TLS record
	writeTimeout = 3 * time.Second // a peer that reads nothing for this long is treated as dead
	maxRedial    = time.Second     // the delay between dials doubles from minRedial to maxRedial
	minRedial    = 100 * time.Millisecond
)

// Reasons for closing a link.
var (
	errStale      = errors.New("timed out waiting for data from the peer")
	errReplaced   = errors.New("replaced by a new connection from the peer")
	errStopped    = errors.New("this node is stopping")
	errRenewed    = errors.New("replaced by a link that uses the current cluster keys")
	errKeyRemoved = errors.New("the peer authenticated with a cluster key that has been removed")
	errFrame      = errors.New("invalid frame length")
)

// link is an authenticated connection to a peer, after the hellos have been exchanged. A reader and a writer goroutine
// move frames between the connection and the core.
type link struct {
	peer   replication.Member
	remote bool // the peer is in a remote region
	wire   uint64
	conn   *tls.Conn
	core   *replication.Core
	since  time.Time

	peerKey  Fingerprint // the key that the peer authenticated with
	localKey Fingerprint // the key that this process authenticated with

	wake        chan struct{} // signaled when the core may have a frame to send
	keysChanged chan struct{} // signaled when either side may have switched keys
	firstFrame  chan struct{} // closed when the first frame has arrived
	closed      chan struct{} // closed once closeErr is set
	done        chan struct{} // closed when run has returned
	once        sync.Once
	closeErr    error
}

func newLink(in handshakeResult, conn *tls.Conn, core *replication.Core) *link {
	return &link{
		peer:        in.peer,
		remote:      in.remote,
		wire:        in.wire,
		peerKey:     in.peerKey,
		localKey:    in.localKey,
		conn:        conn,
		core:        core,
		since:       time.Now(),
		wake:        make(chan struct{}, 1),
		keysChanged: make(chan struct{}, 1),
		firstFrame:  make(chan struct{}),
		closed:      make(chan struct{}),
		done:        make(chan struct{}),
	}
}

// run transfers frames until the link is closed, and returns the cause. It reports the link to the core as up and then
// as down. After a replacement for key rotation it skips the second report, because the new link takes over.
func (l *link) run() error {
	defer close(l.done)
	if err := l.core.Up(l.peer, l.wire); err != nil {
		l.close(err)
		l.core.Down(l.peer.Start, err) // the link that this one replaced did not report Down
		return err
	}
	var writer sync.WaitGroup
	writer.Go(func() { l.close(l.write()) })
	l.close(l.read())
	writer.Wait()
	if !errors.Is(l.closeErr, errRenewed) {
		l.core.Down(l.peer.Start, l.closeErr)
	}
	return l.closeErr
}

// close stops the reader and the writer. Only the first cause is recorded. If the link is replaced for key rotation,
// the connection stays open: the peer may not have switched yet, and would treat a closed connection as a lost link.
func (l *link) close(cause error) {
	l.once.Do(func() {
		l.closeErr = cause
		close(l.closed)
		if errors.Is(cause, errRenewed) {
			_ = l.conn.NetConn().SetDeadline(time.Unix(1, 0)) // fails only if the connection is already closed
			return
		}
		l.conn.NetConn().Close() //nolint:errcheck // bypasses the TLS alert, which could block on a peer that does not read
	})
}

// poke wakes the writer, so that it asks the core for a frame.
func (l *link) poke() { poke(l.wake) }

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// write sends the core's frames to the peer, with one Write per frame, until the link fails or is closed.
func (l *link) write() error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	b := make([]byte, frameHeader, 4<<10)
	for {
		frame, pause := l.core.Next(l.peer.Start, b[:frameHeader])
		if n := len(frame) - frameHeader; n > 0 {
			b = frame
			binary.BigEndian.PutUint32(b, uint32(n))
			if err := l.send(b); err != nil {
				return err
			}
			continue
		}
		var later <-chan time.Time
		if pause > 0 {
			timer.Reset(pause)
			later = timer.C
		}
		select {
		case <-l.wake:
			runtime.Gosched() // let runnable goroutines add to the frame first
		case <-later:
		case <-l.closed:
			return l.closeErr
		}
	}
}

// send writes one frame. Writes to a remote region have no deadline, because the core detects a stalled link itself.
func (l *link) send(frame []byte) error {
	if !l.remote {
		if err := l.conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return err
		}
	}
	_, err := l.conn.Write(frame)
	return err
}

// progressReader wraps a link's reader and reports partial reads to the core, so that a slowly arriving frame does not
// look like silence.
type progressReader struct {
	r    io.Reader
	link *link
}

func (t progressReader) Read(b []byte) (int, error) {
	n, err := t.r.Read(b)
	if n > 0 && n < len(b) {
		t.link.core.Receiving(t.link.peer.Start)
	}
	return n, err
}

// read passes each incoming frame to the core until the link fails.
func (l *link) read() error {
	var r io.Reader = bufio.NewReaderSize(l.conn, readAhead)
	if l.remote {
		r = progressReader{r, l}
	}
	var b []byte
	var err error
	for first := true; ; first = false {
		b, err = readFrame(r, b[:0], replication.MaxFrame)
		if err != nil {
			return err
		}
		if first {
			close(l.firstFrame)
		}
		if err := l.core.Receive(l.peer.Start, b); err != nil {
			return fmt.Errorf("%w: %w", errRejectedFrame, err)
		}
	}
}

var errRejectedFrame = errors.New("invalid frame")

// readFrame reads a frame of at most limit bytes and returns its body. It reuses b if b is large enough.
func readFrame(r io.Reader, b []byte, limit int) ([]byte, error) {
	if cap(b) < frameHeader {
		b = make([]byte, frameHeader, 4<<10)
	}
	if _, err := io.ReadFull(r, b[:frameHeader]); err != nil {
		return b, err
	}
	n := binary.BigEndian.Uint32(b[:frameHeader])
	if n == 0 || n > uint32(limit) {
		return b, fmt.Errorf("%w: %d bytes, the limit is %d", errFrame, n, limit)
	}
	if cap(b) < int(n) {
		b = make([]byte, n, min(2*int(n), limit))
	}
	b = b[:n]
	if _, err := io.ReadFull(r, b); err != nil {
		return b, fmt.Errorf("%w: %w", errTruncated, err)
	}
	return b, nil
}

var errTruncated = errors.New("truncated frame")
