package gossip

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/testutil"
)

// caller is a hand-driven client of a link port.
type caller struct {
	*credentials
	hello
}

// newCaller returns a caller with the given key and start id, and the label, region and wire versions of the test
// nodes.
func newCaller(t testing.TB, key Key, start uint64) caller {
	id, err := newCredentials(ring(key), start)
	if err != nil {
		t.Fatal(err)
	}
	return caller{id, hello{label: "cartd", Member: replication.Member{
		Start: start, Name: "10.0.0.9:7946/" + formatStart(start), State: replication.Joining,
		LinkAddr: "10.0.0.9:7947", MinWire: replication.MinWire, MaxWire: replication.MaxWire,
	}}}
}

// insecureClient returns a TLS client for the link protocol that does not verify the server.
func (c caller) insecureClient(conn net.Conn) *tls.Conn { return c.clientOffering(conn, linkProtocol) }

// clientOffering returns a TLS client that offers the given protocols and does not verify the server.
func (c caller) clientOffering(conn net.Conn, protocols ...string) *tls.Conn {
	config := c.config(protocols...)
	config.InsecureSkipVerify = true
	return tls.Client(conn, config)
}

// greet completes the TLS handshake and exchanges hellos, ignoring errors.
func (c caller) greet(conn net.Conn) *tls.Conn {
	tls := c.insecureClient(conn)
	_, _ = exchangeHello(tls, c.hello)
	return tls
}

// These helpers ignore errors, because a rejected caller is expected to get them.

func writeIgnoringError(w io.Writer, b []byte) { _, _ = w.Write(b) }

func readUntilClosed(r io.Reader) { _, _ = io.Copy(io.Discard, r) }

func tryHandshake(conn *tls.Conn) { _ = conn.Handshake() }

// frameOf prefixes body with a frame header.
func frameOf(body []byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
}

func TestBadInputAtTheLinkPort(t *testing.T) {
	good := func(t *testing.T) caller { return newCaller(t, testKey, 7) }
	for _, tt := range []struct {
		name string
		why  reason
		do   func(t *testing.T, conn net.Conn)
	}{
		{"plaintext", linkPlaintext, func(_ *testing.T, conn net.Conn) {
			writeIgnoringError(conn, []byte("GET / HTTP/1.1\r\nHost: cartd\r\n\r\n"))
		}},
		{"a frame in plaintext", linkPlaintext, func(t *testing.T, conn net.Conn) {
			writeIgnoringError(conn, frameOf(appendHello(nil, good(t).hello)))
		}},
		{"TLS 1.2", linkHandshake, func(t *testing.T, conn net.Conn) {
			config := good(t).config(linkProtocol)
			config.InsecureSkipVerify, config.MinVersion, config.MaxVersion = true, tls.VersionTLS12, tls.VersionTLS12
			tryHandshake(tls.Client(conn, config))
		}},
		{"no certificate", linkHandshake, func(_ *testing.T, conn net.Conn) {
			readUntilClosed(tls.Client(conn, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{requestProtocol}}))
		}},
		{"no protocol", linkProtocols, func(t *testing.T, conn net.Conn) { readUntilClosed(good(t).clientOffering(conn)) }},
		{"another protocol", linkProtocols, func(t *testing.T, conn net.Conn) { readUntilClosed(good(t).clientOffering(conn, "cartd-link/9", "h2")) }},
		{"requests from a non-member", linkStranger, func(t *testing.T, conn net.Conn) {
			readUntilClosed(good(t).clientOffering(conn, requestProtocol))
		}},
		{"requests under another key", linkCertificate, func(t *testing.T, conn net.Conn) {
			readUntilClosed(newCaller(t, GenerateKey(), 7).clientOffering(conn, requestProtocol))
		}},
		{"certificate of another key", linkCertificate, func(t *testing.T, conn net.Conn) {
			newCaller(t, GenerateKey(), 7).greet(conn)
		}},
		{"trust in another key", linkCertificate, func(t *testing.T, conn net.Conn) {
			_, _ = newCaller(t, GenerateKey(), 7).dial(t.Context(), conn, 1<<63, linkProtocol)
		}},
		{"nothing", linkSilent, func(_ *testing.T, conn net.Conn) { readUntilClosed(conn) }},
		{"end", linkSilent, func(*testing.T, net.Conn) {}},
		{"half a handshake", linkSilent, func(_ *testing.T, conn net.Conn) {
			writeIgnoringError(conn, []byte{22, 3, 1, 2, 0, 1})
			readUntilClosed(conn)
		}},
		{"no hello", linkSilent, func(t *testing.T, conn net.Conn) { readUntilClosed(good(t).insecureClient(conn)) }},
		{"half a hello", linkSilent, func(t *testing.T, conn net.Conn) {
			tls := good(t).insecureClient(conn)
			writeIgnoringError(tls, []byte{0, 0, 0, 99, 1})
			readUntilClosed(tls)
		}},
		{"a long hello", linkHello, func(t *testing.T, conn net.Conn) {
			writeIgnoringError(good(t).insecureClient(conn), []byte{0, 0, 0xff, 0xff})
		}},
		{"garbage for a hello", linkHello, func(t *testing.T, conn net.Conn) {
			writeIgnoringError(good(t).insecureClient(conn), frameOf([]byte("garbage")))
		}},
		{"another label", linkLabel, func(t *testing.T, conn net.Conn) {
			c := good(t)
			c.label = "other"
			c.greet(conn)
		}},
		{"another region", linkRegion, func(t *testing.T, conn net.Conn) {
			c := good(t)
			c.Region = "mars"
			c.greet(conn)
		}},
		{"unknown wire version", linkWire, func(t *testing.T, conn net.Conn) {
			c := good(t)
			c.MinWire, c.MaxWire = replication.MaxWire+1, replication.MaxWire+9
			c.greet(conn)
		}},
		{"start id of another process", linkIdentity, func(t *testing.T, conn net.Conn) {
			c := good(t)
			c.hello = newCaller(t, testKey, 8).hello
			c.greet(conn)
		}},
		{"dialer with the greater start id", linkIdentity, func(t *testing.T, conn net.Conn) {
			newCaller(t, testKey, 1<<64-1).greet(conn)
		}},
		{"oversized frame", frameSize, func(t *testing.T, conn net.Conn) {
			writeIgnoringError(good(t).greet(conn), binary.BigEndian.AppendUint32(nil, replication.MaxFrame+1))
		}},
		{"the largest length", frameSize, func(t *testing.T, conn net.Conn) {
			writeIgnoringError(good(t).greet(conn), []byte{0xff, 0xff, 0xff, 0xff})
		}},
		{"empty frame", frameSize, func(t *testing.T, conn net.Conn) {
			writeIgnoringError(good(t).greet(conn), []byte{0, 0, 0, 0})
		}},
		{"truncated frame", frameTruncated, func(t *testing.T, conn net.Conn) {
			writeIgnoringError(good(t).greet(conn), []byte{0, 0, 0, 9, 1})
		}},
		{"garbage for a frame", frameMalformed, func(t *testing.T, conn net.Conn) {
			writeIgnoringError(good(t).greet(conn), frameOf([]byte("garbage")))
		}},
		{"a frame cut short", frameMalformed, func(t *testing.T, conn net.Conn) {
			writeIgnoringError(good(t).greet(conn), frameOf([]byte{1}))
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { time.Sleep(time.Minute) })
				network := newMemoryNetwork()
				target := start(t, Options{Network: network.host(hosts[0]), Member: replication.Member{Start: 1 << 63}})
				other := start(t, Options{Network: network.host(hosts[1]), Join: []string{target.addr()}})
				synctest.Sleep(5 * time.Second)
				if !linked(target, other) {
					t.Fatal("the nodes did not form a cluster")
				}
				conn, err := network.host("10.0.0.9").Dial(t.Context(), target.Status().Self.LinkAddr)
				if err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				tt.do(t, conn)
				if d := time.Since(began); d > handshakeTimeout {
					t.Errorf("rejection took %v, want at most the handshake timeout", d)
				}
				synctest.Wait()
				conn.Close()
				synctest.Sleep(time.Second)
				for why, n := range target.Status().Refused {
					if want := map[bool]uint64{true: 1}[why == string(tt.why)]; n != want {
						t.Errorf("%s: unexpected count %d", why, n)
					}
				}
				if !linked(target, other) {
					t.Error("the bad input broke the cluster's links")
				}
			})
		})
	}
}

// An authenticated peer may reconnect before its old connection has timed out.
func TestNewConnectionReplacesTheOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		network := newMemoryNetwork()
		target := start(t, Options{Network: network.host(hosts[0]), Member: replication.Member{Start: 1 << 63}})
		var last net.Conn
		for range 3 {
			conn, err := network.host("10.0.0.9").Dial(t.Context(), target.Status().Self.LinkAddr)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			last = newCaller(t, testKey, 7).greet(conn)
			synctest.Wait()
			if n := target.core.Peers(); n != 1 {
				t.Fatalf("got %d peers, want 1", n)
			}
		}
		if n := target.Status().Refused[string(linkReplaced)]; n != 2 {
			t.Errorf("got %d replaced links, want 2", n)
		}
		if _, err := readFrame(last, nil, replication.MaxFrame); err != nil {
			t.Errorf("reading from the newest connection: %v", err)
		}
	})
}

// A thousand idle connections at each port do not keep a real peer out.
func TestIdleConnectionFlood(t *testing.T) {
	testutil.SkipUnlessLong(t)
	a := start(t, Options{Member: replication.Member{Start: 1 << 63}})
	before := heap()
	const many = 1000
	for range many {
		for _, addr := range []string{a.Status().Self.LinkAddr, a.addr()} {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
		}
	}
	await(t, "all but the newest connections are evicted", func() bool {
		rejected := a.Status().Refused
		return rejected[string(linkCrowd)] == many-maxHalfOpen && rejected[string(gossipCrowd)] == many-maxStreams
	})
	if n := testutil.Goroutines(); n > maxHalfOpen+maxStreams+100 {
		t.Errorf("%d goroutines", n)
	}
	if after := heap(); after > before+32<<20 {
		t.Errorf("the heap grew from %d to %d bytes", before, after)
	}
	began := time.Now()
	b := start(t, Options{Member: replication.Member{Start: 1}, Join: []string{a.addr()}})
	await(t, "a peer links", func() bool { return linked(a, b) })
	if d := time.Since(began); d > handshakeTimeout {
		t.Errorf("linking took %v, want at most the handshake timeout", d)
	}
}

// heap returns the bytes of heap and stack in use.
func heap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapInuse + m.StackInuse
}

// A peer that does not read neither leaks a goroutine nor blocks Stop.
func TestPeerThatDoesNotRead(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	a := start(t, Options{Member: replication.Member{Start: 1 << 63}})
	conn, err := net.Dial("tcp", a.Status().Self.LinkAddr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	newCaller(t, testKey, 7).greet(conn)
	await(t, "a link", func() bool { return a.core.Peers() == 1 })
	for i := range 100 {
		a.core.Replicate(cartID(i), make([]byte, 100<<10), func(uint64) { t.Error("a peer that does not read acknowledged a payload") })
	}
	await(t, "the end of the link", func() bool { return a.core.Peers() == 0 })
}

func TestRightKeyWrongProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		accept := make(chan net.Conn, 1)
		here, err := newMemoryNetwork().host(hosts[0]).connect(t.Context(), hosts[1], accept, nil)
		if err != nil {
			t.Fatal(err)
		}
		there := <-accept
		server, client := newCaller(t, testKey, 8), newCaller(t, testKey, 7)
		go func() {
			defer there.Close()
			tryHandshake(tls.Server(there, server.server()))
		}()
		defer here.Close()
		_, err = client.dial(t.Context(), here, 9, linkProtocol)
		if want := fmt.Sprintf("got start id %s, want %s", formatStart(8), formatStart(9)); !errors.Is(err, errIdentity) || !containsText(err, want) {
			t.Errorf("%v", err)
		}
	})
}

// A link is not stale while a frame is still arriving, even if that takes longer than the silence timeout.
func TestFrameThatTrickles(t *testing.T) {
	now, bridge := time.Now(), replication.Member{Start: 2, Region: "us", Bridge: true}
	core := replication.NewCore(replication.CoreOptions{
		Self: replication.Member{Start: 1, Region: "eu"}, Replicas: 3, Tolerate: 1,
		Now: func() time.Time { return now }, Wake: func(uint64) {}, Spawn: func(uint64, func(context.Context)) {},
	})
	core.SetBridges(true, []replication.Member{bridge})
	expect(t, "error", core.Up(bridge, replication.MaxWire), nil)
	r := progressReader{iotest.OneByteReader(strings.NewReader("ten seconds")), &link{peer: bridge, core: core}}
	for range 10 {
		_, err := r.Read(make([]byte, 2))
		expect(t, "error", err, nil)
		now = now.Add(time.Second)
		expect(t, "stale links", len(core.Tick()), 0)
	}
	now = now.Add(deadAfter)
	expect(t, "stale links after silence", len(core.Tick()), 1)
}
