package api

import (
	"bytes"
	"net/http"
	"slices"
	"strconv"
	"sync"

	"cartd/cart"
	"cartd/internal/base/accept"
)

// scratch is what answering a request needs and the next one can use again.
type scratch struct {
	parser parser
	view   cart.View
	text   []byte
	body   []byte // of the answer
}

var scratchPool = sync.Pool{New: func() any { return new(scratch) }}

// maxKept bounds what a scratch may hold on to, in bytes.
const maxPooledSize = 1 << 20

func (c *scratch) release() {
	if cap(c.body) <= maxPooledSize {
		c.view.Reset() // it would keep the cart in memory
		c.parser = parser{pointer: c.parser.pointer[:0]}
		scratchPool.Put(c)
	}
}

// rendering is a cart as it is sent.
type rendering struct {
	body                 []byte
	context, tag, length []string      // values of headers
	compressed           func() []byte // returns the body so, where it is long
}

// rendering returns what the body of c, which shows the view, is sent as. It is valid as long as that body is.
func (c *scratch) rendering(service *cart.Service) rendering {
	c.body = append(c.body, '\n')
	var out rendering
	out.setBody(c.body)
	b := service.AppendContext(c.text[:0], &c.view)
	context := len(b)
	b = appendETag(b, c.view.Version(), variantOf(service, &c.view))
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
	if out.body = body; len(body) >= minCompressedSize {
		out.compressed = sync.OnceValue(func() []byte { return compress(body) })
	}
}

// render makes the answer to all who read or follow a cart for as long as it stays as it is.
func (s *Server) render(id cart.ID, state *cart.State) cart.Rendering {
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
	if out.compressed != nil { // which may be made later, and at worst be as long
		return 256 + 2*cap(out.body)
	}
	return 256 + cap(out.body)
}

// Header values that are always the same. A client may keep a cart to ask whether it is still true, and
// nobody else may; an answer with a token is kept by no one.
var (
	contentType        = []string{"application/json"}
	durabilityDatabase = []string{"database"}
	durabilityPeers    = [...][]string{1: {"peers=1"}, 2: {"peers=2"}, 3: {"peers=3"}, 4: {"peers=4"}}
	cacheControl       = []string{"private, no-cache"}
	noStore            = []string{"no-store"}
	varyEncoding       = []string{"Accept-Encoding"}
	encodingGzip       = []string{"gzip"}
)

// durabilityHeader says what holds a write, or is nil where there was none.
func durabilityHeader(r cart.Reached) []string {
	switch {
	case r.Regions == 0 && r.Database:
		return durabilityDatabase
	case r.Regions == 0 && r.Holders < len(durabilityPeers):
		return durabilityPeers[r.Holders]
	}
	return []string{r.String()}
}

// identify sets the headers that say which state of a cart the answer is about. Their names are in the canonical form that a
// Header's methods would bring them into.
func (out *rendering) setVersionHeaders(h http.Header) {
	if out.context != nil {
		h["Cart-Context"] = out.context
	}
	h["Etag"] = out.tag
	h["Cache-Control"] = cacheControl
}

// write sends the answer to a write, which reached that durability, or to a read, which reached none.
func (out *rendering) write(w http.ResponseWriter, r *http.Request, status int, reached cart.Reached) {
	h := w.Header()
	out.setVersionHeaders(h)
	if held := durabilityHeader(reached); held != nil {
		h["Cart-Durability"] = held
	}
	if status == http.StatusCreated {
		h["Cache-Control"] = noStore
	}
	out.send(w, r, status)
}

// writeNotModified tells a reader that it has this rendering.
func (out *rendering) writeNotModified(w http.ResponseWriter) {
	if out.setVersionHeaders(w.Header()); out.compressed != nil {
		vary(w.Header(), varyEncoding)
	}
	w.WriteHeader(http.StatusNotModified)
}

// send sends the body, compressed where it is long and the client accepts that. What was just created never is: a cart comes
// with its token, and limitWrites charges a checkout by the length of its answer.
func (out *rendering) send(w http.ResponseWriter, r *http.Request, status int) {
	h, body, length := w.Header(), out.body, out.length
	if out.compressed != nil && status != http.StatusCreated {
		if vary(h, varyEncoding); accept.Gzip(r.Header) {
			body = out.compressed()
			h["Content-Encoding"], length = encodingGzip, lengthOf(body)
		}
	}
	h["Content-Length"], h["Content-Type"] = length, contentType
	w.WriteHeader(status)
	w.Write(body) // the client may be gone; there is nobody to tell
}

func lengthOf(body []byte) []string { return []string{strconv.Itoa(len(body))} }

// vary adds to the headers of a request that its answer depends on.
func vary(h http.Header, names []string) {
	if others := h["Vary"]; others != nil {
		names = slices.Concat(others, names)
	}
	h["Vary"] = names
}

// writeJSON sends an answer that is no version of a cart, and that nobody is to keep.
func writeJSON(w http.ResponseWriter, r *http.Request, status int, body []byte) {
	body = append(body, '\n')
	out := rendering{length: lengthOf(body)}
	out.setBody(body)
	w.Header()["Cache-Control"] = noStore
	out.send(w, r, status)
}
