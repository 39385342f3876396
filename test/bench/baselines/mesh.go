package main

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"io"
	"net"
	"runtime"
	"sync"
	"time"
)

const (
	changeSize = 90               // bytes, about the size of an add on a link between cartd nodes
	nagle      = time.Millisecond // minimum time between frames while one is unacknowledged, as in cartd
)

// mesh does the minimum work of replication in a region: for each change, it sends some bytes to every peer over TLS
// and waits for the first acknowledgement. A frame holds the numbers of changes received and sent so far, followed by
// the new changes. The process exits if a link fails.
type mesh struct {
	mu      sync.Mutex // also guards the fields of each link
	links   []*link
	held    int             // number of changes that a peer has acknowledged
	waiting []chan struct{} // one per unacknowledged change, in order
}

type link struct {
	conn                  net.Conn
	wake                  chan struct{}
	sent, acked, received int // numbers of changes
	sentAt                time.Time
	ackDue                bool
}

func joinMesh(listen string, peers []string) (*mesh, error) {
	config, err := anonymousTLS()
	if err != nil {
		return nil, err
	}
	listener, err := tls.Listen("tcp", listen, config)
	if err != nil {
		return nil, err
	}
	m := new(mesh)
	for _, address := range peers {
		conn, err := tls.Dial("tcp", address, config)
		if err != nil {
			return nil, err
		}
		m.link(conn)
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				fail(err)
			}
			m.link(conn)
		}
	}()
	return m, nil
}

// anonymousTLS returns a configuration that encrypts without authenticating the peer. Only the cost of TLS matters
// here.
func anonymousTLS() (*tls.Config, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return nil, err
	}
	var self x509.Certificate
	der, err := x509.CreateCertificate(rand.Reader, &self, &self, public, private)
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}, InsecureSkipVerify: true}, err
}

func (m *mesh) link(conn net.Conn) {
	l := &link{conn: conn, wake: make(chan struct{}, 1)}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.links = append(m.links, l)
	go func() { fail(m.write(l)) }()
	go func() { fail(m.read(l)) }()
}

func (l *link) notify() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// unsentLocked returns the number of changes not yet sent on l. The caller must hold m.mu.
func (m *mesh) unsentLocked(l *link) int { return m.held + len(m.waiting) - l.sent }

// replicate creates a change and waits until a peer acknowledges it.
func (m *mesh) replicate() {
	held := make(chan struct{})
	m.mu.Lock()
	m.waiting = append(m.waiting, held)
	for _, l := range m.links {
		if m.unsentLocked(l) == 1 {
			l.notify()
		}
	}
	m.mu.Unlock()
	<-held
}

func (m *mesh) write(l *link) error {
	timer := time.NewTimer(0)
	var frame []byte
	for {
		select {
		case <-l.wake:
			runtime.Gosched() // runnable goroutines may add changes to this frame
		case <-timer.C:
		}
		frame = m.next(l, frame[:0], timer)
		if len(frame) == 0 {
			continue
		}
		if _, err := l.conn.Write(frame); err != nil {
			return err
		}
	}
}

// next appends a frame to b if one is due. If changes are waiting but the frame is not due yet, it sets timer instead.
func (m *mesh) next(l *link, b []byte, timer *time.Timer) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	changes, now := m.unsentLocked(l), time.Now()
	switch pause := nagle - now.Sub(l.sentAt); {
	case l.ackDue:
	case changes == 0:
		return b
	case l.acked < l.sent && pause > 0:
		timer.Reset(pause)
		return b
	}
	timer.Stop()
	l.ackDue = false
	if changes > 0 {
		l.sent, l.sentAt = l.sent+changes, now
	}
	b = binary.BigEndian.AppendUint64(b, uint64(l.received))
	b = binary.BigEndian.AppendUint64(b, uint64(l.sent))
	return append(b, make([]byte, changes*changeSize)...)
}

func (m *mesh) read(l *link) error {
	r := bufio.NewReaderSize(l.conn, 16<<10)
	header := make([]byte, 16)
	for {
		if _, err := io.ReadFull(r, header); err != nil {
			return err
		}
		acked, received := int(binary.BigEndian.Uint64(header)), int(binary.BigEndian.Uint64(header[8:]))
		if _, err := r.Discard((received - l.received) * changeSize); err != nil {
			return err
		}
		m.handleFrame(l, acked, received)
	}
}

// handleFrame records the counts of a received frame and releases the callers whose changes it acknowledges.
func (m *mesh) handleFrame(l *link, acked, received int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for ; m.held < acked; m.held++ {
		close(m.waiting[0])
		m.waiting = m.waiting[1:]
	}
	l.ackDue = l.ackDue || received > l.received
	l.acked, l.received = acked, received
	if l.ackDue || m.unsentLocked(l) > 0 {
		l.notify()
	}
}
