package edge

import (
	"net/http"
	"sync"
)

// Sizes in bytes, for estimating the memory that a request holds.
const (
	requestCost   = 20 << 10 // goroutine stack and buffers of one request
	fieldCost     = 64       // overhead of one header field, besides its text
	smallResponse = 4 << 10  // net/http buffers up to this much until the handler returns
)

// response is an [http.ResponseWriter] that registers a wait with the listener around each write and flush, since
// either may block on a slow client.
type response struct {
	http.ResponseWriter
	conn         *conn
	requestBytes int // estimated memory of the request
	lastWrite    int // size of the last write, which the handler still holds during a flush
	written      int
	isError      bool
	wait         wait
}

// controllable has the optional methods that [http.ResponseController] looks for by type assertion.
type controllable interface {
	FlushError() error
	Unwrap() http.ResponseWriter
}

var _ controllable = (*response)(nil)

var responsePool = sync.Pool{New: func() any { return new(response) }}

// watch wraps next so that the listener tracks each response's memory while it waits for the client. It also enforces
// the server's MaxHeaderBytes exactly.
func (l *Listener) watch(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(connKey{}).(*conn)
		multiplexed := r.ProtoMajor == 2
		if multiplexed {
			c.requestArrived()
		}
		r.TLS = c.session
		size, fields := headerSize(r)
		body := int(min(uint64(r.ContentLength), streamWindow)) // an unknown length (-1) counts as a full window
		resp := responsePool.Get().(*response)
		*resp = response{ResponseWriter: w, conn: c, requestBytes: requestCost + size + fields*fieldCost + body}
		if size > l.server.MaxHeaderBytes { // net/http allows up to two more buffers
			w.Header().Set("Connection", "close")
			http.Error(resp, "431 Request Header Fields Too Large", http.StatusRequestHeaderFieldsTooLarge)
		} else {
			next.ServeHTTP(resp, r)
		}
		tail := resp.waitFor(0)
		awaitsBody := !multiplexed && body != 0 // HTTP/1 reads the rest of the body before it responds
		if resp.written <= smallResponse && !awaitsBody {
			tail.kind = forSmallResponse
		}
		if multiplexed {
			_ = resp.flush(tail) // fails only if the client has disconnected
		} else {
			l.begin(&c.tail, tail) // ends at the next state change; flushing here would force chunked encoding
		}
		*resp = response{}
		responsePool.Put(resp)
	})
}

// headerSize returns the size in bytes that the request line and headers of r would have in HTTP/1.1, and the number of
// header fields.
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

func (resp *response) waitFor(bytes int) wait {
	return wait{conn: resp.conn, bytes: resp.requestBytes + bytes, isError: resp.isError}
}

func (resp *response) WriteHeader(status int) {
	resp.isError = status >= http.StatusBadRequest
	resp.ResponseWriter.WriteHeader(status)
}

func (resp *response) Write(b []byte) (int, error) {
	resp.lastWrite = len(b)
	resp.written += len(b)
	resp.conn.listener.begin(&resp.wait, resp.waitFor(len(b)))
	defer resp.conn.listener.end(&resp.wait)
	return resp.ResponseWriter.Write(b)
}

// FlushError flushes buffered data to the client. [http.ResponseController] calls it.
func (resp *response) FlushError() error { return resp.flush(resp.waitFor(resp.lastWrite)) }

// Unwrap returns the underlying writer for [http.ResponseController].
func (resp *response) Unwrap() http.ResponseWriter { return resp.ResponseWriter }

func (resp *response) flush(w wait) error {
	resp.conn.listener.begin(&resp.wait, w)
	defer resp.conn.listener.end(&resp.wait)
	return http.NewResponseController(resp.ResponseWriter).Flush()
}
