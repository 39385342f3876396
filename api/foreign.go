package api

import (
	"io"
	"net/http"
	"strings"

	"cartd/api/internal/foreign"
)

// Earlier releases ignored the body of a request that opens a checkout or asks for a quote, so storefronts may pass on a
// form or JSON of their own. Such a foreign body is still ignored. A body that names one of the route's fields is not
// foreign, even if it is malformed: ignoring it would drop the conditions or the selection that the client meant to set.

// maxForeignBody is the maximum size of an opening's foreign body, in bytes. It is never held in memory as a whole.
const maxForeignBody = 8 << 20

var (
	openingFinder = foreign.NewFinder(openingFields, "holds")
	quoteFinder   = foreign.NewFinder(quoteFields)
)

// hasForeignBody reports whether r is an opening or a quote whose body names none of the route's fields. A body that cannot
// be read in full is foreign only to a quote, whose response shows the lines that it covers.
func hasForeignBody(r *http.Request) bool {
	buffered, ok := r.Body.(*bufferedBody)
	switch kind := endpointOf(r).body; {
	case kind == bodyOfQuote && !ok:
		return true
	case kind == bodyOfQuote:
		body, _ := foreign.Decompress(buffered.Bytes(), contentEncoding(r), maxBody)
		return !quoteFinder.InBody(body, r.Header.Get("Content-Type"))
	case kind == bodyOfOpening && ok && buffered.Len() <= maxBody:
		body, complete := foreign.Decompress(buffered.Bytes(), contentEncoding(r), maxBody)
		return complete && !openingFinder.InBody(body, r.Header.Get("Content-Type"))
	}
	return false
}

// contentEncoding returns r's Content-Encoding in lowercase, or "" if the body is not encoded.
func contentEncoding(r *http.Request) string {
	encoding := strings.ToLower(strings.Join(r.Header["Content-Encoding"], ","))
	if encoding == "identity" {
		return ""
	}
	return encoding
}

// discardForeign empties a, which holds the first bytes of an opening's body that exceeds maxBody, if the body is
// foreign. It reads the remainder from rest.
func (a *bufferedBody) discardForeign(rest io.Reader) error {
	isForeign, err := openingFinder.ReadLarge(a.Bytes(), rest, maxForeignBody)
	if isForeign {
		a.Reset()
	}
	return err
}
