package api

import (
	"bytes"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"cartd/api/internal/etag"
	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/accept"
)

// scratch holds the buffers for handling one request. Scratches are pooled to avoid allocations.
type scratch struct {
	parser parser
	view   rules.View
	text   []byte
	body   []byte // response body
}

var scratchPool = sync.Pool{New: func() any { return new(scratch) }}

// maxPooledSize is the capacity, in bytes, above which a buffer is not returned to its pool.
const maxPooledSize = 1 << 20

func (c *scratch) release() {
	if cap(c.body) <= maxPooledSize {
		c.view.Reset() // otherwise the pooled view would keep the cart in memory
		c.parser.reset(nil)
		scratchPool.Put(c)
	}
}

// rendering is the encoded response body for one state of a cart, with the headers that depend on it.
type rendering struct {
	body                 []byte
	context, tag, length []string      // values of Cart-Context, ETag and Content-Length
	compressed           func() []byte // returns the gzipped body; nil if the body is too small to compress
}

// rendering returns the rendering for c.body, which must contain the JSON of c.view. The result aliases c.body, so it
// is valid only until that buffer is reused.
func (c *scratch) rendering(service *cart.Service) rendering {
	c.body = append(c.body, '\n')
	var out rendering
	out.setBody(c.body)
	b := service.AppendContext(c.text[:0], &c.view)
	context := len(b)
	b = etag.Append(b, c.view.Version(), variantOf(service, &c.view))
	tag := len(b)
	b = strconv.AppendInt(b, int64(len(out.body)), 10)
	c.text = b
	text := string(b)
	values := []string{text[:context], text[context:tag], text[tag:]}
	if context > 0 {
		out.context = values[:1:1]
	}
	out.tag, out.length = values[1:2:2], values[2:3:3]
	return out
}

func (out *rendering) setBody(body []byte) {
	out.body = body
	if len(body) >= minCompressedSize {
		out.compressed = sync.OnceValue(func() []byte { return compress(body) })
	}
}

// render encodes a cart into a rendering that owns its memory. The service caches it for all reads and event streams
// until the cart changes.
func (s *Server) render(id rules.ID, state *rules.State) cart.Rendering {
	c := scratchPool.Get().(*scratch)
	defer c.release()
	c.view.Read(id, state, s.service.Limits())
	c.body = appendCart(c.body[:0], &c.view, nil)
	out := c.rendering(s.service)
	out.setBody(bytes.Clone(out.body))
	return &out
}

// Size implements cart.Rendering.
func (out *rendering) Size() int {
	if out.compressed != nil { // reserve space for the lazily compressed copy, which is at worst as large
		return 256 + 2*cap(out.body)
	}
	return 256 + cap(out.body)
}

// Constant header values, shared to avoid allocations. Only the client may cache a cart, and it must revalidate its
// copy. A response that contains a token must not be cached at all. Nor may a proxy compress it, which could reveal the
// token (see compress.go), or an event stream, whose events it would hold back.
var (
	contentType  = []string{"application/json"}
	cacheControl = []string{"private, no-cache"}
	noStore      = []string{"no-store, no-transform"}
	varyEncoding = []string{"Accept-Encoding"}
	encodingGzip = []string{"gzip"}
)

// setVersionHeaders sets the headers that identify the cart's version, and its cache policy. It assigns to the map
// directly, so the names must be in canonical form.
func (out *rendering) setVersionHeaders(h http.Header) {
	if out.context != nil {
		h["Cart-Context"] = out.context
	}
	h["Etag"] = out.tag
	h["Cache-Control"] = cacheControl
}

// write sends the rendering with all its headers. reached is the durability of the write, or the zero value for a read.
func (out *rendering) write(w http.ResponseWriter, r *http.Request, status int, reached store.Reached) {
	h := w.Header()
	out.setVersionHeaders(h)
	if held := durabilityHeader(r, reached); held != nil {
		h["Cart-Durability"] = held
	}
	if status == http.StatusCreated {
		h["Cache-Control"] = noStore
	}
	out.send(w, r, status)
}

// writeNotModified sends a 304 response for this rendering.
func (out *rendering) writeNotModified(w http.ResponseWriter) {
	out.setVersionHeaders(w.Header())
	if out.compressed != nil {
		vary(w.Header(), varyEncoding)
	}
	w.WriteHeader(http.StatusNotModified)
}

// send writes the status and body, using gzip if the body is large and the client accepts it. A 201 response is never
// compressed: a new cart's body contains its token, and limitWrites charges for a new checkout or a restored cart by
// the length of the response.
func (out *rendering) send(w http.ResponseWriter, r *http.Request, status int) {
	h := w.Header()
	body := out.body
	length := out.length
	if out.compressed != nil && status != http.StatusCreated {
		vary(h, varyEncoding)
		if accept.Gzip(r.Header) {
			body = out.compressed()
			h["Content-Encoding"], length = encodingGzip, lengthOf(body)
		}
	}
	h["Content-Length"], h["Content-Type"] = length, contentType
	w.WriteHeader(status)
	w.Write(body) // an error means that the client disconnected
}

func lengthOf(body []byte) []string { return []string{strconv.Itoa(len(body))} }

// vary appends names to the Vary header.
func vary(h http.Header, names []string) {
	if others := h["Vary"]; others != nil {
		names = slices.Concat(others, names)
	}
	h["Vary"] = names
}

// writeJSON sends an uncacheable JSON response without the ETag and Cart-Context headers.
func writeJSON(w http.ResponseWriter, r *http.Request, status int, body []byte) {
	body = append(body, '\n')
	out := rendering{length: lengthOf(body)}
	out.setBody(body)
	w.Header()["Cache-Control"] = noStore
	out.send(w, r, status)
}

// writeUncompressed is like writeJSON with the status 200, but never compresses.
func writeUncompressed(w http.ResponseWriter, r *http.Request, body []byte) {
	body = append(body, '\n')
	out := rendering{body: body, length: lengthOf(body)}
	w.Header()["Cache-Control"] = noStore
	out.send(w, r, http.StatusOK)
}
