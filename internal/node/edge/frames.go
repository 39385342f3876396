package edge

import (
	"encoding/binary"
	"slices"
	"time"
)

// What is needed of HTTP/2. [RFC 9113, 3.4, 4.1 and 6.2]
const (
	preface      = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	headersFrame = 1
)

// frames follows what a client sends just far enough to tell where requests of HTTP/2 begin.
type frameScanner struct {
	prefaceRead int  // bytes of the preface that have come
	http1       bool // something else came
	header      [9]byte
	filled      int    // bytes of header
	payload     int    // bytes until the next header
	stream      uint32 // the latest: headers for that or an earlier one are trailers
}

// scan takes the next bytes, and returns how many requests begin in them.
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
			if f.filled += n; f.filled < len(f.header) {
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

// requestBegins waits for a request of HTTP/2 to reach a handler. Either its headers are slow if it does not, or net/http has
// refused it, with an answer that may lie unread. Both cost the connection, as they do over HTTP/1.
// It returns how long the request is to be delayed.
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

// requestArrived ends the oldest of those waits: a handler does not know its stream.
func (c *conn) requestArrived() {
	c.listener.mu.Lock()
	defer c.listener.mu.Unlock()
	if len(c.arriving) > 0 {
		w := c.arriving[0]
		c.listener.removeLocked(w)
		c.arriving, c.reusable = slices.Delete(c.arriving, 0, 1), append(c.reusable, w)
	}
}
