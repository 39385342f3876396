package network

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// pair is two connected hosts inside a synctest bubble.
type pair struct {
	*Network
	a, b   *Host
	ab, ba net.Conn // a's end and b's end of the connection
}

// connect runs test on a connection between hosts a and b with a one-way delay of 40 ms.
func connect(t *testing.T, test func(t *testing.T, p *pair)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		p := &pair{Network: n, a: n.Host("a", netip.MustParseAddr("10.0.0.1")), b: n.Host("b", netip.MustParseAddr("10.0.0.2"))}
		for _, l := range []*link{n.link("a", "b"), n.link("b", "a")} {
			l.change(func(l *Link) { l.Delay = 40 * time.Millisecond })
		}
		var near, far net.Conn
		p.ab, near = net.Pipe()
		p.ba, far = net.Pipe()
		n.join(&end{near, p.a}, &end{far, p.b}, n.link("a", "b"), n.link("b", "a"))
		test(t, p)
		p.a.Kill()
		p.b.Kill()
		n.Close()
	})
}

// send writes each word separately, one millisecond apart.
func send(t *testing.T, conn net.Conn, words ...string) {
	t.Helper()
	for _, w := range words {
		if _, err := io.WriteString(conn, w+" "); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Millisecond)
	}
}

// receiveFor returns the data that arrives within the given time.
func receiveFor(t *testing.T, conn net.Conn, within time.Duration) string {
	t.Helper()
	if err := conn.SetReadDeadline(time.Now().Add(within)); err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(conn)
	var late net.Error
	if err != nil && !(errors.As(err, &late) && late.Timeout()) && !errors.Is(err, io.ErrClosedPipe) {
		t.Error(err)
	}
	return string(b)
}

func TestDelayAndOrder(t *testing.T) {
	connect(t, func(t *testing.T, p *pair) {
		words := strings.Fields(strings.Repeat("one two three ", 50))
		began := time.Now()
		go send(t, p.ab, words...)
		if got := receiveFor(t, p.ba, 35*time.Millisecond); got != "" {
			t.Errorf("after %v: %q", time.Since(began), got)
		}
		if got := receiveFor(t, p.ba, time.Second); got != strings.Join(words, " ")+" " {
			t.Errorf("received %q", got)
		}
	})
}

// Lost segments arrive late, but in order.
func TestLoss(t *testing.T) {
	connect(t, func(t *testing.T, p *pair) {
		p.Change("a", "b", func(l *Link) { l.Loss = 0.2 })
		words := strings.Fields(strings.Repeat("one two three ", 50))
		go send(t, p.ab, words...)
		got := receiveFor(t, p.ba, 200*time.Millisecond)
		if len(got) >= 4*len(words) {
			t.Fatal("nothing was lost")
		}
		got += receiveFor(t, p.ba, time.Minute)
		if got != strings.Join(words, " ")+" " {
			t.Errorf("received %q", got)
		}
	})
}

// A cut stalls one direction, including data in flight, until the link is restored.
func TestCut(t *testing.T) {
	for name, cut := range map[string]Link{"cut": {Cut: true}, "all lost": {Loss: 1}} {
		t.Run(name, func(t *testing.T) {
			connect(t, func(t *testing.T, p *pair) {
				send(t, p.ab, "before")
				p.Change("a", "b", func(l *Link) { l.Cut, l.Loss = cut.Cut, cut.Loss })
				send(t, p.ab, "meanwhile")
				if got := receiveFor(t, p.ba, time.Minute); got != "" {
					t.Errorf("received %q", got)
				}
				send(t, p.ba, "back")
				if got := receiveFor(t, p.ab, time.Second); got != "back " {
					t.Errorf("reverse direction: received %q", got)
				}
				p.Change("a", "b", func(l *Link) { l.Cut, l.Loss = false, 0 })
				if got := receiveFor(t, p.ba, time.Second); got != "before meanwhile " {
					t.Errorf("received %q after the cut", got)
				}
			})
		})
	}
}

func TestFlap(t *testing.T) {
	connect(t, func(t *testing.T, p *pair) {
		p.Change("a", "b", func(l *Link) { l.Flap = true })
		var heard []bool
		synctest.Sleep(flapEvery / 2)
		for range 6 {
			send(t, p.ab, "there?")
			heard = append(heard, receiveFor(t, p.ba, flapEvery/4) != "")
			synctest.Sleep(flapEvery*3/4 - time.Millisecond)
		}
		for i := range heard {
			if heard[i] != (i%2 == 0) {
				t.Errorf("got %v, want every other message to arrive", heard)
				break
			}
		}
	})
}

// After a kill, the peer receives the earlier data and then EOF. Later writes fail.
func TestKill(t *testing.T) {
	connect(t, func(t *testing.T, p *pair) {
		send(t, p.ab, "before")
		p.a.Kill()
		if _, err := io.WriteString(p.ab, "after"); err == nil {
			t.Error("a killed host can still write")
		}
		began := time.Now()
		if got := receiveFor(t, p.ba, time.Minute); got != "before " || time.Since(began) > time.Second {
			t.Errorf("received %q after %v", got, time.Since(began))
		}
		if _, err := p.a.Dial(t.Context(), "10.0.0.2:1"); !errors.Is(err, errKilled) {
			t.Errorf("Dial: got %v, want errKilled", err)
		}
	})
}

func TestPause(t *testing.T) {
	connect(t, func(t *testing.T, p *pair) {
		p.a.Pause()
		send(t, p.ab, "from")
		send(t, p.ba, "to")
		if out, in := receiveFor(t, p.ba, time.Minute), receiveFor(t, p.ab, time.Minute); out+in != "" {
			t.Errorf("paused host sent %q and received %q", out, in)
		}
		p.a.Resume()
		if out, in := receiveFor(t, p.ba, time.Second), receiveFor(t, p.ab, time.Second); out != "from " || in != "to " {
			t.Errorf("resumed host sent %q and received %q", out, in)
		}
	})
}

// A sender blocks when too much data is in flight, and no data is lost.
func TestSlowReader(t *testing.T) {
	connect(t, func(t *testing.T, p *pair) {
		sent := 0
		segment := make([]byte, maxSegment)
		for p.ab.SetWriteDeadline(time.Now().Add(time.Minute)) == nil {
			n, err := p.ab.Write(segment)
			sent += n
			if err != nil {
				break
			}
		}
		if sent < maxFlight*maxSegment || sent > (maxFlight+4)*maxSegment {
			t.Errorf("%d bytes are in flight", sent)
		}
		if got := len(receiveFor(t, p.ba, time.Minute)); got != sent {
			t.Errorf("%d of %d bytes arrived", got, sent)
		}
	})
}

// If both ends close during a cut, the relay is released even though neither EOF was delivered.
func TestBothEndDuringACut(t *testing.T) {
	connect(t, func(t *testing.T, p *pair) {
		p.Change("a", "b", func(l *Link) { l.Cut = true })
		p.Change("b", "a", func(l *Link) { l.Cut = true })
		send(t, p.ab, "lost")
		p.ab.Close()
		synctest.Sleep(time.Minute)
		send(t, p.ba, "lost")
		p.ba.Close()
		synctest.Wait()
		if n := len(p.a.ends) + len(p.b.ends); n != 0 {
			t.Errorf("%d ends are left", n)
		}
	})
}
