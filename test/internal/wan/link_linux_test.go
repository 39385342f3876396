//go:build release

package wan

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// connect returns both sides of a new connection across the link.
func connect(t *testing.T, l *Link) (client, server net.Conn) {
	t.Helper()
	from, to := l.Ends[0], l.Ends[1]
	listener := to.listen(to.Address + ":0")
	defer listener.Close()

	client, err := from.dial(listener.Addr().String())
	from.check(err)
	server, err = listener.Accept()
	to.check(err)
	t.Cleanup(func() { to.check(errors.Join(client.Close(), server.Close())) })
	return client, server
}

// transfer sends a byte, and waits for one to arrive.
func transfer(from, to net.Conn, timeout time.Duration) error {
	data := []byte{0}
	if _, err := from.Write(data); err != nil {
		return err
	}
	if err := to.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	_, err := io.ReadFull(to, data)
	return err
}

func wantTraffic(t *testing.T, a, b net.Conn) {
	t.Helper()
	if err := errors.Join(transfer(a, b, time.Minute), transfer(b, a, time.Minute)); err != nil {
		t.Fatal(err)
	}
}

func wantSilence(t *testing.T, a, b net.Conn) {
	t.Helper()
	const timeout = 200 * time.Millisecond
	for _, err := range []error{transfer(a, b, timeout), transfer(b, a, timeout)} {
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("got the error %v, want a timeout", err)
		}
	}
}

func TestPacketsAreDelayed(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	l := New(t)
	client, server := connect(t, l)
	l.Set(Conditions{RoundTrip: roundTrip})

	start := time.Now()
	wantTraffic(t, client, server)
	if took := time.Since(start); took < roundTrip {
		t.Errorf("a round trip took %v, want at least %v", took, roundTrip)
	}
}

func TestConnectionSurvivesBlackout(t *testing.T) {
	l := New(t)
	client, server := connect(t, l)

	l.Set(Blackout)
	wantSilence(t, client, server)

	l.Set(Conditions{})
	wantTraffic(t, client, server)
}

func TestOnlyOldConnectionsAreForgotten(t *testing.T) {
	l := New(t)
	oldClient, oldServer := connect(t, l)
	l.ForgetConnections()
	client, server := connect(t, l)

	wantTraffic(t, client, server)
	wantSilence(t, oldClient, oldServer)
}

func TestCongestionControlAppliesToBothEnds(t *testing.T) {
	l := New(t)
	want := func(name string) {
		connect(t, l)
		for _, e := range l.Ends {
			if sockets := e.Run(t, "ss", "-tni"); !strings.Contains(sockets, name) {
				t.Errorf("no connection of %s uses %s:\n%s", e.Address, name, sockets)
			}
		}
	}

	want("cubic")
	l.SetCongestionControl("reno") // every kernel has it
	want("reno")
}

func TestEndsHaveNoRouteOut(t *testing.T) {
	for _, e := range New(t).Ends {
		for route := range strings.Lines(e.Run(t, "ip", "route")) {
			if !strings.HasPrefix(route, "198.18.0.") || !strings.Contains(route, "dev "+device) {
				t.Errorf("%s has the route %s", e.Address, route)
			}
		}
	}
}
