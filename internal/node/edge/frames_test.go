package edge

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
)

func TestRequestsThatReachNoHandler(t *testing.T) {
	for name, send := range map[string]func(*client){
		"half a frame": func(c *client) { c.send("\x00\x00\x10\x01\x05\x00\x00\x00\x03\x82") },
		"headers without an end": func(c *client) {
			check(c.t, c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 3, BlockFragment: []byte{0x82}}))
			for range 4 {
				synctest.Sleep(time.Second)
				check(c.t, c.framer.WriteContinuation(3, false, nil))
			}
		},
		"400 by net/http": func(c *client) { c.get("/", "connection", "close") },
		"431 by net/http": func(c *client) { c.get("/", slices.Repeat([]string{"cookie", strings.Repeat("x", 1000)}, 40)...) },
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, Options{TLS: selfSigned(t)}, func(t *testing.T, s *site) {
				c := s.connect("192.0.2.1").get("/204/0")
				synctest.Sleep(time.Minute)
				due := time.Now().Add(headerTimeout)
				send(c)
				synctest.Sleep(time.Until(due) - sweepEvery)
				wantOpen(t, "o", c)
				if n := s.Stats().Unread; n < headerBytes {
					t.Errorf("got %d unread bytes, want at least the header limit", n)
				}
				synctest.Sleep(untilStalled)
				wantOpen(t, "x", c)
			})
		})
	}
}

func TestBacklogSlowsItsNetwork(t *testing.T) {
	withSite(t, Options{TLS: selfSigned(t)}, func(t *testing.T, s *site) {
		paced := func(from string) bool {
			began := time.Now()
			s.connect(from).get("/204/0").get("/204/0")
			return time.Since(began) >= pace
		}
		nonReader, following := s.connect("192.0.2.1"), s.connect("198.51.100.1")
		for range maxBacklog {
			nonReader.get("/429/100")
			following.get("/stream")
		}
		synctest.Sleep(untilStalled)
		if own, other := paced("192.0.2.2"), paced("198.51.100.1"); !own || other {
			t.Errorf("got delays for the same network: %t, for another: %t; want true, false", own, other)
		}
		synctest.Sleep(smallTimeout)
		if paced("192.0.2.1") {
			t.Error("requests are still delayed after the backlog has cleared")
		}
	})
}

// FuzzFrames checks that the scanner counts requests correctly for any frame payload, and however the bytes are split
// into reads.
func FuzzFrames(f *testing.F) {
	f.Add([]byte{}, uint8(0))
	f.Add([]byte("\x00\x00\x00\x01\x05\x00\x00\x00\x09"), uint8(6))
	f.Add(make([]byte, 70_000), uint8(255))
	f.Fuzz(func(t *testing.T, payload []byte, piece uint8) {
		var wire bytes.Buffer
		framer := http2.NewFramer(&wire, nil)
		for _, stream := range []uint32{1, 3, 1, 3, 5} { // the repeated stream ids are trailers
			for _, kind := range []http2.FrameType{http2.FramePriority, http2.FrameHeaders, http2.FrameContinuation, http2.FrameData} {
				check(t, framer.WriteRawFrame(kind, 0, stream, payload))
			}
		}
		for start, want := range map[string]int{http2.ClientPreface: 3, "POST /carts HTTP/1.1\r\n\r\n": 0} {
			var seen frameScanner
			got := 0
			for b := range slices.Chunk(append([]byte(start), wire.Bytes()...), int(piece)+1) {
				got += seen.scan(b)
			}
			if got != want {
				t.Errorf("after %q: got %d requests, want %d", start, got, want)
			}
		}
	})
}
