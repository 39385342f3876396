package edge

import (
	"encoding/binary"
	"slices"
	"time"
)

// The HTTP/2 client preface and the type of a HEADERS frame. [RFC 9113, 3.4, 4.1 and 6.2]
const (
	preface      = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	headersFrame = 1
)

// frameScanner parses just enough of a client's byte stream to detect the start of each HTTP/2 request.
type frameScanner struct {
	prefaceRead int  // bytes of the preface seen so far
	http1       bool // the stream did not start with the HTTP/2 preface
	header      [9]byte
	filled      int    // bytes of header received so far
	payload     int    // bytes to skip before the next frame header
	stream      uint32 // highest stream id seen; HEADERS frames up to this id are trailers
}

// scan consumes the next bytes from the client, and returns the number of requests that start in them.
func (f *frameScanner) scan(b []byte) (requests int) {
	for len(b) > 0 && !f.http1 {
		var n int
		switch {
		case f.prefaceRead < len(preface):
			n = min(len(b), len(preface)-f.prefaceRead)
			f.http1 = string(b[:n]) != preface[f.prefaceRead:][:n]
			f.prefaceRead += n
		case f.payload > 0:
			n = min(len(b), f.payload)
			f.payload -= n
		default:
			n = copy(f.header[f.filled:], b)
			f.filled += n
			if f.filled < len(f.header) {
				break
			}
			f.filled, f.payload = 0, int(binary.BigEndian.Uint32(f.header[:])>>8)
			if stream := binary.BigEndian.Uint32(f.header[5:]) &^ (1 << 31); f.header[3] == headersFrame && stream > f.stream {
				f.stream = stream
				requests++
			}
		}
		b = b[n:]
	}
	return requests
}

// requestBegins registers a wait for a new HTTP/2 request, which lasts until the request reaches a handler. It returns
// how long to delay the request if the client's network is being throttled.
//
// A request that reaches no handler either has slow headers, or was rejected by net/http with a response that the
// client may never read. In both cases the wait times out and the connection is closed, as it would be with HTTP/1.
func (c *conn) requestBegins() time.Duration {
	l := c.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	var w *wait
	if last := len(c.reusable) - 1; last >= 0 {
		w, c.reusable = c.reusable[last], c.reusable[:last]
	} else {
		w = new(wait)
	}
	*w = wait{conn: c, kind: forHeaders, bytes: requestCost + l.server.MaxHeaderBytes, isError: true}
	c.arriving = append(c.arriving, w)
	l.addLocked(w)
	if c.network.backlog < maxBacklog {
		return 0
	}
	return pace * time.Duration(1+c.backlog)
}

// requestArrived ends the oldest wait that requestBegins registered. It cannot pick the matching one, because a handler
// does not know its stream id.
func (c *conn) requestArrived() {
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	if len(c.arriving) > 0 {
		w := c.arriving[0]
		c.listener.removeLocked(w)
		c.arriving, c.reusable = slices.Delete(c.arriving, 0, 1), append(c.reusable, w)
	}
}
