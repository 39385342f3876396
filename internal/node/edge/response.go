package edge

import (
	"net/http"
	"sync"
)

// Sizes, in bytes.
const (
	requestCost   = 20 << 10 // the stack and the buffers of a request
	fieldCost     = 64       // of a header field, beside its text
	smallResponse = 4 << 10  // what net/http keeps back until the handler has returned
)

// answer is a ResponseWriter that notes when it waits for its client.
type response struct {
	http.ResponseWriter
	conn         *conn
	requestBytes int // bytes that the request holds
	lastWrite    int // bytes of the latest write, which a handler that flushes still holds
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
		resp := responsePool.Get().(*response)
		*resp = response{ResponseWriter: w, conn: c, requestBytes: requestCost + size + fields*fieldCost + body}
		if size > l.server.MaxHeaderBytes { // net/http lets up to two buffers more pass
			w.Header().Set("Connection", "close")
			http.Error(resp, "431 Request Header Fields Too Large", http.StatusRequestHeaderFieldsTooLarge)
		} else {
			next.ServeHTTP(resp, r)
		}
		tail := resp.waitFor(0)
		if resp.written <= smallResponse && (multiplexed || body == 0) { // HTTP/1 reads a body to its end before it answers
			tail.kind = forSmallResponse
		}
		if multiplexed {
			_ = resp.flush(tail) // the client may be gone
		} else {
			l.begin(&c.tail, tail) // until the connection's state changes: a flush would send the answer in chunks
		}
		*resp = response{}
		responsePool.Put(resp)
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

// FlushError is for http.ResponseController.
func (resp *response) FlushError() error { return resp.flush(resp.waitFor(resp.lastWrite)) }

// Unwrap is for http.ResponseController.
func (resp *response) Unwrap() http.ResponseWriter { return resp.ResponseWriter }

func (resp *response) flush(w wait) error {
	resp.conn.listener.begin(&resp.wait, w)
	defer resp.conn.listener.end(&resp.wait)
	return http.NewResponseController(resp.ResponseWriter).Flush()
}
