package api

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

const (
	jsonType      = "application/json"
	formType      = "application/x-www-form-urlencoded"
	multipartType = "multipart/form-data; boundary=B"
)

func formPart(name, value string) string {
	return "--B\r\nContent-Disposition: form-data; name=\"" + name + "\"\r\n\r\n" + value + "\r\n"
}

// inUTF16 encodes ASCII text in little-endian UTF-16, with a byte order mark.
func inUTF16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

func compressed(encoding, text string) string {
	var b bytes.Buffer
	var w io.WriteCloser = gzip.NewWriter(&b)
	if encoding == "deflate" {
		w = zlib.NewWriter(&b)
	}
	must(io.WriteString(w, text))
	must(0, w.Close())
	return b.String()
}

type openingBody struct {
	mediaType, encoding, body string
	status                    int // 200 if the body is ignored
}

func openingBodies() []openingBody {
	total := `{"expected_total":` + eur(1) + `}`
	padding := strings.Repeat(" ", maxBody)
	return []openingBody{
		{jsonType, "", `{"cart_id":"x","email":"ada@shop.example"}`, 200},
		{jsonType, "", `{"step":"adjustments","order":{"quote_id":7,"expected_total":1}}`, 200},
		{jsonType, "", "\ufeff" + `{"step":"adjustments"}`, 200},
		{jsonType, "", `{"price_adjustments":[],"email":"a`, 200},
		{jsonType, "", `[1,2]`, 200},
		{jsonType, "", inUTF16(`{"step":"adjustments"}`), 200},
		{formType, "", "csrf=1&note=no+adjustments&order%5Bquote_id%5D=7&price-adjustments=0", 200},
		{multipartType, "", formPart("note", "adjustments") + "--B--\r\n", 200},
		{"text/plain", "", "buy now", 200},
		{"text/plain", "", "the box holds ten", 200},
		{formType, "", "holds%5B0%5D%5Bkey%5D=k", 415},
		{"", "", "\x00\xff\x01", 200},
		{jsonType, "gzip", compressed("gzip", `{"cart_id":"x"}`), 200},
		{jsonType, "deflate", compressed("deflate", `{"cart_id":"x"}`), 200},
		{jsonType, "br", "{}", 200},
		{multipartType, "", formPart("photo", padding+padding+padding) + "--B--\r\n", 200},

		{jsonType, "", `{"cart_id":"x","quote_id":null}`, 400},
		{jsonType, "", `{"cart_id":"x","expected_total":{"amount":1`, 400},
		{jsonType, "", `{"cart_id":"x"}` + total, 400},
		{jsonType, "", `{"expected\u005ftotal":{"amount":1`, 400},
		{jsonType, "", `{"expected\u00`, 400},
		{jsonType, "", `{'expected_total': 1}`, 400},
		{jsonType, "", `{expected_total: 1}`, 400},
		{jsonType, "", inUTF16(total), 400},
		{jsonType, "", "\ufeff" + `{"\u0065xpected_total":` + eur(1) + `}`, 409},
		{jsonType, "", `[` + total + `]`, 422},
		{jsonType, "", string(must(json.Marshal(total))), 422},
		{"text/plain", "", total, 415},
		{"", "", total, 415},
		{formType, "", total, 415},
		{formType, "", `{"note":"a=b","expected_total":`, 415},
		{formType, "", "csrf=1&quote_id=x", 415},
		{formType, "", "csrf=1&expected%5Ftotal%5Bamount%5D=1", 415},
		{formType, "", "%7B%22expected_total%22%3A1%7D=", 415},
		{formType, "", "csrf=1&expected_to", 415},
		{multipartType, "", formPart("csrf", "1") + formPart("expected_total", "1") + "--B--\r\n", 415},
		{multipartType, "", formPart("csrf", "1") + "--B\r\nContent-Disposition: form-data; name=\"quote_", 415},
		{"application/xml", "", "<checkout><quote_id>x</quote_id></checkout>", 415},
		{"application/cbor", "", "\xa1\x6eexpected_total\x01", 415},
		{jsonType, "gzip", compressed("gzip", total), 415},
		{jsonType, "gzip", compressed("gzip", padding+total), 415},
		{jsonType, "gzip", compressed("gzip", total)[:12], 415},
		{jsonType, "br", "unreadable", 415},
		{jsonType, "", total + padding, 413},
		{jsonType, "", padding[8:] + total, 413}, // the name lies across two reads
		{jsonType, "", padding + padding + padding + total, 413},
		{jsonType, "", strings.Repeat(" ", maxForeignBody+1), 413},
	}
}

func TestOnlyAForeignBodyIsIgnored(t *testing.T) {
	m, c := openPricedShop(t)
	m.open(c).want(201)
	for _, node := range []*shop{m.shop, m.forwardingTo(&handlerOwner{Handler: m.handler})} {
		for _, test := range openingBodies() {
			headers := slices.Concat(c.credentials, []string{"Content-Type", test.mediaType})
			if test.encoding != "" {
				headers = append(headers, "Content-Encoding", test.encoding)
			}
			if a := node.openWith(c, test.body, headers...); a.status != test.status {
				t.Errorf("%s %.80q: got status %d, want %d", test.mediaType, test.body, a.status, test.status)
			}
		}
	}
}

func TestTruncatedOpeningBuysNothing(t *testing.T) {
	m, c := openPricedShop(t)
	for _, name := range openingFields {
		body := `{ "` + name + `":null}`
		for n := len(`{ "`) + 1; n < len(body); n++ {
			m.openWith(c, body[:n], m.storefront...).wantProblem(400, "malformed-request", "")
		}
	}
}

func TestLargeForeignBodyOfUnknownLength(t *testing.T) {
	m, c := openPricedShop(t)
	send := func(size int, end io.Reader) response {
		r := httptest.NewRequest("POST", c.path+"/checkout", io.MultiReader(strings.NewReader(strings.Repeat("x", size)), end))
		setHeaders(r, slices.Concat(c.credentials, []string{"Cart-Context", c.seen, "Content-Type", jsonType}))
		return m.send(r)
	}
	send(2*maxBody, iotest.ErrReader(io.ErrUnexpectedEOF)).want(400).wantContains("body_incomplete")
	send(maxForeignBody, strings.NewReader("x")).want(413)
	send(maxForeignBody, strings.NewReader("")).want(201)
}

// A body from which the parser takes any field must never count as foreign.
func FuzzNamesOpeningField(f *testing.F) {
	for _, test := range openingBodies() {
		if len(test.body) <= maxBody {
			f.Add([]byte(test.body), test.mediaType)
		}
	}
	f.Fuzz(func(t *testing.T, body []byte, mediaType string) {
		named := false
		p := new(parser)
		p.reset(body)
		p.Object(func(name string) {
			named = named || slices.Contains(openingFields, name)
			p.Skip()
		})
		if !openingFinder.InBody(body, mediaType) && named {
			t.Errorf("%q counts as foreign", body)
		}
	})
}
