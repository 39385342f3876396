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
	frameHeader  = 4               // bytes: the length of the body, big endian
	readAhead    = 16 << 10        // bytes: a record of TLS has no more
	writeTimeout = 3 * time.Second // a peer that does not read for so long is as good as dead
	maxRedial    = time.Second     // the pauses between attempts to dial double from minRedial to maxRedial
	minRedial    = 100 * time.Millisecond
)

// Why a link is closed.
var (
	errStale      = errors.New("timed out waiting for data from the peer")
	errReplaced   = errors.New("replaced by a new connection from the peer")
	errStopped    = errors.New("this node is stopping")
	errRenewed    = errors.New("replaced by a link that uses the current cluster keys")
	errKeyRemoved = errors.New("the peer authenticated with a cluster key that has been removed")
	errFrame      = errors.New("invalid frame length")
)

// link is a connection with a peer after the hellos: two goroutines that carry frames between it and
// the core.
type link struct {
	peer   replication.Member
	remote bool // the peer is of another region
	wire   uint64
	conn   *tls.Conn
	core   *replication.Core
	since  time.Time

	peerKey  Fingerprint // of the key that the peer proved itself with
	localKey Fingerprint // of the one that this process did with

	wake        chan struct{} // receives when the core may have a frame
	keysChanged chan struct{} // receives when other keys may be in use, here or there
	firstFrame  chan struct{} // closed when the first frame came
	closed      chan struct{} // closed when why is set
	done        chan struct{} // closed when the core has been told Down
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

// run carries frames until the link is closed, and returns why it was. Where another link takes over, that one
// tells the core.
func (l *link) run() error {
	defer close(l.done)
	if err := l.core.Up(l.peer, l.wire); err != nil {
		l.close(err)
		l.core.Down(l.peer.Start, err) // it may have taken over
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

// close ends both goroutines; the first reason counts. A connection that gives way is left open: to the peer, who may
// not have made the other one its own yet, its end would be that of the link.
func (l *link) close(cause error) {
	l.once.Do(func() {
		l.closeErr = cause
		close(l.closed)
		if errors.Is(cause, errRenewed) {
			_ = l.conn.NetConn().SetDeadline(time.Unix(1, 0)) // it fails where the connection is closed
			return
		}
		l.conn.NetConn().Close() //nolint:errcheck // and no TLS alert: it would wait for a peer that does not read
	})
}

// poke lets the writer ask the core for a frame.
func (l *link) poke() { poke(l.wake) }

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// write sends what the core has, a frame a call.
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
			runtime.Gosched() // who can run now may have more for the frame
		case <-later:
		case <-l.closed:
			return l.closeErr
		}
	}
}

// send writes a frame. To another region that takes as long as it takes: the core finds a link that does not move.
func (l *link) send(frame []byte) error {
	if !l.remote {
		if err := l.conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return err
		}
	}
	_, err := l.conn.Write(frame)
	return err
}

// progressReader reads the frames of a link, and tells the core of those that come bit by bit.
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

// read hands each frame to the core.
func (l *link) read() error {
	var r io.Reader = bufio.NewReaderSize(l.conn, readAhead)
	if l.remote {
		r = progressReader{r, l}
	}
	var b []byte
	var err error
	for first := true; ; first = false {
		if b, err = readFrame(r, b[:0], replication.MaxFrame); err != nil {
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

// readFrame returns the body of the next frame in b, or in a larger buffer.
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
