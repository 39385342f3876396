package api

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func gunzip(t testing.TB, zipped []byte) (body []byte) {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(zipped))
	if err == nil {
		body, err = io.ReadAll(r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func TestLargeResponsesAreCompressed(t *testing.T) {
	const origin = "https://shop.example"
	owner := open(t, dev)
	long := `{"currency":"EUR","line_items":[{"sku":"A"}`
	for i := range 80 {
		long += fmt.Sprintf(`,{"sku":"%d"}`, i)
	}
	accepts := []string{"Accept-Encoding", "br, gzip", "Origin", origin}
	made := owner.do("POST", "/v1/carts", long+"]}", accepts...).want(http.StatusCreated)
	path := made.header.Get("Location")
	wantEncoding := func(a response, encoding string, vary ...string) {
		t.Helper()
		if a.header.Get("Content-Encoding") != encoding || !slices.Equal(a.header["Vary"], vary) {
			t.Errorf("want encoding %q and Vary %v, got %v", encoding, vary, a.header)
		}
	}
	wantEncoding(made, "")
	wantEncoding(owner.do("GET", owner.create(threeLines).path, "", accepts...), "")
	wantEncoding(owner.do("GET", path+"/explanation", "", accepts...), "gzip", "Accept-Encoding")
	for _, s := range []*shop{owner, open(t, longTimeout).forwardingTo(&handlerOwner{Handler: owner.handler})} {
		s = s.with(func(o *Options) { o.Guard.Origins = []string{origin} })
		plain, zipped := s.do("GET", path, ""), s.do("GET", path, "", accepts...)
		wantEncoding(plain, "", "Origin", "Accept-Encoding")
		wantEncoding(zipped, "gzip", "Origin", "Accept-Encoding")
		length, _ := strconv.Atoi(zipped.header.Get("Content-Length"))
		if !bytes.Equal(zipped.body, plain.body) || length == 0 || length > len(plain.body)/4 {
			t.Errorf("got %d compressed bytes for %d, want the same body in at most a quarter: %s", length, len(plain.body), zipped.body)
		}
		tag := zipped.header.Get("ETag")
		wantEncoding(s.do("GET", path, "", append(accepts, "If-None-Match", tag)...).want(http.StatusNotModified), "", "Origin", "Accept-Encoding")
		wantEncoding(s.do("PATCH", path, `{"note":"x"}`, append(accepts, "If-Match", tag)...).wantUnits(81), "gzip", "Origin", "Accept-Encoding")
	}
}

// A line that correctly guesses a secret does not shorten the compressed response. The secrets are the cart's email
// address and a line of another cart.
func TestCompressedLengthLeaksNoSecret(t *testing.T) {
	const guess, other = "ada.lovelace@analytical.example", "mary.somerville@physics.example"
	s := open(t, dev)
	shown := func(sku string) []byte {
		c := s.create(`{"currency":"EUR","line_items":[{"sku":"` + sku + `"},{"sku":"` + strings.Repeat("A", 100) + `"}]}`)
		return s.do("PATCH", c.path, `{"email":"`+other+`"}`).want(http.StatusOK).body
	}
	wrong := shown(guess)
	right := bytes.ReplaceAll(wrong, []byte(other), []byte(guess))
	if a, b := len(compress(right)), len(compress(wrong)); a != b {
		t.Errorf("got %d bytes for a correct guess and %d for a wrong guess, want equal lengths", a, b)
	}
	saved := func(next []byte) int { return len(compress(slices.Concat(wrong, next))) - len(compress(next)) }
	if a, b := saved(shown(guess)), saved(shown(other)); a != b {
		t.Errorf("got %d bytes before an identical line and %d before a different line, want equal lengths", a, b)
	}
}
