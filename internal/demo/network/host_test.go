package network

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// hosts returns a network with two hosts, which are killed when the test ends.
func hosts(t *testing.T) (n *Network, a, b *Host) {
	n = New(1)
	a, b = n.Host("a", netip.MustParseAddr("10.0.0.1")), n.Host("b", netip.MustParseAddr("10.0.0.2"))
	t.Cleanup(func() {
		a.Kill()
		b.Kill()
		n.Close()
	})
	return n, a, b
}

func TestDial(t *testing.T) {
	n, a, b := hosts(t)
	ctx := t.Context()
	if _, err := b.Listen(ctx, "10.0.0.1:80"); err == nil {
		t.Error("Listen succeeded on another host's address")
	}
	l, err := b.Listen(ctx, "10.0.0.2:80")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Listen(ctx, "10.0.0.2:80"); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("twice: %v", err)
	}
	if _, err := a.Dial(ctx, "10.0.0.2:81"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("dialing a closed port: %v", err)
	}
	if _, err := a.Dial(ctx, "10.0.0.3:80"); !errors.Is(err, syscall.EHOSTUNREACH) {
		t.Errorf("dialing an unknown host: %v", err)
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.Copy(conn, conn)
			conn.Close()
		}
	}()
	conn, err := a.Dial(ctx, l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(conn, "echo"); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(conn, make([]byte, 4)); err != nil {
		t.Error(err)
	}

	// Dial blocks while the link is cut.
	n.Change("b", "a", func(l *Link) { l.Cut = true })
	short, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if _, err := a.Dial(short, l.Addr().String()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("across a cut: %v", err)
	}
	n.Change("b", "a", func(l *Link) { l.Cut = false })

	// Killing a host closes its connections and frees its ports for the next process.
	b.Kill()
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("read from a process that was killed: %v", err)
	}
	if _, err := a.Dial(ctx, "10.0.0.2:80"); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("a process that was killed: %v", err)
	}
	next := n.Host("b", netip.MustParseAddr("10.0.0.2"))
	defer next.Kill()
	if _, err := next.Listen(ctx, "10.0.0.2:80"); err != nil {
		t.Error(err)
	}
}

func TestPackets(t *testing.T) {
	n, a, b := hosts(t)
	from, err := a.ListenPacket(t.Context(), "10.0.0.1:80")
	if err != nil {
		t.Fatal(err)
	}
	to, err := b.ListenPacket(t.Context(), "10.0.0.2:80")
	if err != nil {
		t.Fatal(err)
	}
	type packet struct {
		text string
		from netip.AddrPort
	}
	come := make(chan packet, 100)
	done := make(chan struct{})
	go func() {
		defer close(done)
		b := make([]byte, 100)
		for {
			n, from, err := to.ReadFromUDPAddrPort(b)
			if err != nil {
				return
			}
			come <- packet{string(b[:n]), from}
		}
	}()
	send := func(text string) {
		t.Helper()
		if n, err := from.WriteToUDPAddrPort([]byte(text), netip.MustParseAddrPort("10.0.0.2:80")); n != len(text) || err != nil {
			t.Errorf("%d bytes, %v", n, err)
		}
	}
	n.Change("a", "b", func(l *Link) { l.Cut = true })
	send("lost")
	n.Change("a", "b", func(l *Link) { *l = Link{Loss: 1} })
	send("lost")
	b.Pause()
	n.Change("a", "b", func(l *Link) { *l = Link{} })
	send("lost")
	if _, traffic := n.Look("a", "b"); traffic != (Traffic{Messages: 3, Bytes: 12}) {
		t.Errorf("got traffic %+v, want 3 messages of 12 bytes in total", traffic)
	}
	idle(t, from.(*packets))
	b.Resume()
	send("there")
	if got := <-come; got != (packet{"there", netip.MustParseAddrPort("10.0.0.1:80")}) {
		t.Errorf("received %+v", got)
	}
	n.Change("a", "b", func(l *Link) { l.Delay = time.Hour })
	send("under way when the port is closed")
	a.Kill()
	b.Kill()
	<-done
	if len(come) > 0 {
		t.Errorf("unexpectedly received %+v", <-come)
	}
}

// idle waits until p has no datagram in flight.
func idle(t *testing.T, p *packets) {
	t.Helper()
	ticker := time.NewTicker(time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(10 * time.Second)
	for {
		p.mu.Lock()
		n := len(p.timers)
		p.mu.Unlock()
		if n == 0 {
			return
		}
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatalf("%d datagrams are still in flight", n)
		}
	}
}
