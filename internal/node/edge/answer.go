package edge

import (
	"net/http"
	"sync"
)

// Sizes, in bytes.
const (
	requestCost = 20 << 10 // the stack and the buffers of a request
	fieldCost   = 64       // of a header field, beside its text
	smallAnswer = 4 << 10  // what net/http keeps back until the handler has returned
)

// answer is a ResponseWriter that notes when it waits for its client.
type answer struct {
	http.ResponseWriter
	conn    *conn
	request int // bytes that the request holds
	latest  int // bytes of the latest write, which a handler that flushes still holds
	written int
	refusal bool
	wait    wait
}

var answers = sync.Pool{New: func() any { return new(answer) }}

// watch counts the answers of next for as long as they wait.
func (l *Listener) watch(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(connKey{}).(*conn)
		multiplexed := r.ProtoMajor == 2
		if multiplexed {
			c.requestArrived()
		}
		r.TLS = c.session
		size, fields := headerSize(r)
		body := int(min(uint64(r.ContentLength), streamWindow)) // the most where it is unknown
		a := answers.Get().(*answer)
		*a = answer{ResponseWriter: w, conn: c, request: requestCost + size + fields*fieldCost + body}
		if size > l.server.MaxHeaderBytes { // net/http lets up to two buffers more pass
			w.Header().Set("Connection", "close")
			http.Error(a, "431 Request Header Fields Too Large", http.StatusRequestHeaderFieldsTooLarge)
		} else {
			next.ServeHTTP(a, r)
		}
		rest := a.waitFor(0)
		if a.written <= smallAnswer && (multiplexed || body == 0) { // HTTP/1 reads a body to its end before it answers
			rest.kind = forSmallAnswer
		}
		if multiplexed {
			_ = a.flush(rest) // the client may be gone
		} else {
			l.begin(&c.tail, rest) // until the connection's state changes: a flush would send the answer in chunks
		}
		*a = answer{}
		answers.Put(a)
	})
}

// headerSize returns the bytes that the head of a request has in HTTP/1.1, and the number of its fields.
func headerSize(r *http.Request) (size, fields int) {
	size = len(r.Method) + len(r.RequestURI) + len(r.Host) + len("  HTTP/1.1\r\nHost: \r\n\r\n")
	for name, values := range r.Header {
		for _, value := range values {
			size += len(name) + len(value) + len(": \r\n")
			fields++
		}
	}
	return size, fields
}

func (a *answer) waitFor(bytes int) wait {
	return wait{conn: a.conn, bytes: a.request + bytes, refusal: a.refusal}
}

func (a *answer) WriteHeader(status int) {
	a.refusal = status >= http.StatusBadRequest
	a.ResponseWriter.WriteHeader(status)
}

func (a *answer) Write(b []byte) (int, error) {
	a.latest = len(b)
	a.written += len(b)
	a.conn.listener.begin(&a.wait, a.waitFor(len(b)))
	defer a.conn.listener.end(&a.wait)
	return a.ResponseWriter.Write(b)
}

// FlushError is for http.ResponseController.
func (a *answer) FlushError() error { return a.flush(a.waitFor(a.latest)) }

// Unwrap is for http.ResponseController.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

func (a *answer) flush(w wait) error {
	a.conn.listener.begin(&a.wait, w)
	defer a.conn.listener.end(&a.wait)
	return http.NewResponseController(a.ResponseWriter).Flush()
}
