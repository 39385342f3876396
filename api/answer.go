package api

import (
	"bytes"
	"net/http"
	"strconv"
	"sync"

	"cartd/cart"
)

// scratch is what answering a request needs and the next one can use again.
type scratch struct {
	view cart.View
	text []byte
	body []byte // of the answer
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// maxKept bounds what a scratch may hold on to, in bytes.
const maxKept = 1 << 20

func (c *scratch) release() {
	if cap(c.body) <= maxKept {
		c.view.Reset() // it would keep the cart in memory
		scratches.Put(c)
	}
}

// rendering is a cart as it is sent.
type rendering struct {
	body                 []byte
	context, tag, length []string // values of headers
}

// rendering returns what the body of c, which shows the view, is sent as. It is valid as long as that body is.
func (c *scratch) rendering(service *cart.Service) rendering {
	c.body = append(c.body, '\n')
	z := rendering{body: c.body}
	b := service.AppendContext(c.text[:0], &c.view)
	context := len(b)
	b = appendETag(b, c.view.Version(), variantOf(service, &c.view))
	tag := len(b)
	b = strconv.AppendInt(b, int64(len(z.body)), 10)
	c.text = b
	text := string(b)
	values := []string{text[:context], text[context:tag], text[tag:]}
	if context > 0 {
		z.context = values[:1:1]
	}
	z.tag, z.length = values[1:2:2], values[2:3:3]
	return z
}

// render makes the answer to all who read a cart for as long as it stays as it is.
func (s *Server) render(id cart.ID, state *cart.State) cart.Rendering {
	c := scratches.Get().(*scratch)
	defer c.release()
	c.view.Read(id, state, s.service.Limits())
	c.body = appendCart(c.body[:0], &c.view, nil)
	z := c.rendering(s.service)
	z.body = bytes.Clone(z.body)
	return &z
}

// Size implements cart.Rendering.
func (z *rendering) Size() int { return 256 + cap(z.body) }

// Header values that are always the same. A client may keep a cart to ask whether it is still true, and
// nobody else may; an answer with a token is kept by no one.
var (
	contentType  = []string{"application/json"}
	inDatabase   = []string{"database"}
	onPeers      = [...][]string{1: {"peers=1"}, 2: {"peers=2"}, 3: {"peers=3"}, 4: {"peers=4"}}
	cacheControl = []string{"private, no-cache"}
	noStore      = []string{"no-store"}
)

// durabilityHeader says what holds a write, or is nil where there was none.
func durabilityHeader(r cart.Reached) []string {
	switch {
	case r.Regions == 0 && r.Database:
		return inDatabase
	case r.Regions == 0 && r.Holders < len(onPeers):
		return onPeers[r.Holders]
	}
	return []string{r.String()}
}

// identify sets the headers that say which state of a cart the answer is about. Their names are in the canonical form that a
// Header's methods would bring them into.
func (z *rendering) identify(h http.Header) {
	if z.context != nil {
		h["Cart-Context"] = z.context
	}
	h["Etag"] = z.tag
	h["Cache-Control"] = cacheControl
}

// write sends the answer to a write, which reached that durability, or to a read, which reached none.
func (z *rendering) write(w http.ResponseWriter, status int, reached cart.Reached) {
	h := w.Header()
	z.identify(h)
	h["Content-Length"], h["Content-Type"] = z.length, contentType
	if held := durabilityHeader(reached); held != nil {
		h["Cart-Durability"] = held
	}
	if status == http.StatusCreated {
		h["Cache-Control"] = noStore
	}
	w.WriteHeader(status)
	w.Write(z.body) // the client may be gone; there is nobody to tell
}

// writeJSON sends an answer that is no version of a cart, and that nobody is to keep.
func writeJSON(w http.ResponseWriter, status int, body []byte) {
	body = append(body, '\n')
	h := w.Header()
	h["Content-Type"], h["Cache-Control"], h["Content-Length"] = contentType, noStore, []string{strconv.Itoa(len(body))}
	w.WriteHeader(status)
	w.Write(body) // the client may be gone; there is nobody to tell
}
