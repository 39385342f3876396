package api

import (
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
)

const (
	jsonType = "application/json"
	formType = "application/x-www-form-urlencoded"
)

// placeholderBodies are what HTTP libraries and generated clients send if they are given no body.
var placeholderBodies = []string{"", " \r\n", "{}", "[]", "null", `""`, "{}\n", "\ufeffnull"}

// placeholderHeaders are the ways in which they label such a body.
var placeholderHeaders = [][]string{
	{"Content-Type", jsonType},
	{"Content-Type", formType},
	{"Content-Type", "text/plain; charset=ISO-8859-1"},
	{"Content-Type", ""},
	{"Content-Encoding", "gzip"},
}

// badBodies are rejected by every route whose body is optional.
var badBodies = []struct {
	mediaType, body string
	status          int
}{
	{jsonType, `{"expectedTotal":{"amount":1,"currency":"EUR"}}`, 400},
	{jsonType, `{"line_items_ids":[]}`, 400},
	{jsonType, `{"erase_option":false}`, 400},
	{jsonType, `{"order":{"expected_total":1,"erase_options":false}}`, 400},
	{jsonType, `{"a`, 400},
	{jsonType, `{}{}`, 400},
	{jsonType, `[1]`, 422},
	{jsonType, `"text"`, 422},
	{formType, "csrf=1", 415},
	{"text/plain", "buy now", 415},
	{"", `{"a":1}`, 415},
	{jsonType, "{}" + strings.Repeat(" ", maxBody), 413},
}

// directAndForwarded returns the shop's node, and a node that forwards every write to it.
func (m *fullShop) directAndForwarded() []*shop {
	forwarder := nonCreating{owners{&handlerOwner{Handler: m.handler}}}
	return []*shop{m.shop, m.with(func(o *Options) { o.Forwarder = forwarder })}
}

func TestPlaceholderBodyOfOpeningOrQuoteCountsAsNone(t *testing.T) {
	m, c := openPricedShop(t)
	m.open(c).want(201)
	quoted := string(m.askQuote(c, "").want(200).wantOmits("line_item_ids", "prices").body)

	for _, node := range m.directAndForwarded() {
		for _, body := range placeholderBodies {
			for _, label := range placeholderHeaders {
				headers := slices.Concat(c.credentials, label)
				node.openWith(c, body, headers...).want(200)
				node.do("POST", c.path+"/quote", body, headers...).want(200).wantContains(quoted)
			}
		}
	}
}

func TestPlaceholderBodyOfCompletionCountsAsNone(t *testing.T) {
	m, _ := openPricedShop(t)
	for _, body := range placeholderBodies {
		m.complete(m.guestScene(), body).want(200)
	}
}

func TestOpeningOrQuoteRejectsBadBodies(t *testing.T) {
	m, c := openPricedShop(t)
	for _, node := range m.directAndForwarded() {
		for _, test := range badBodies {
			headers := slices.Concat(c.credentials, []string{"Cart-Context", c.seen, "Content-Type", test.mediaType})
			for _, route := range []string{"/checkout", "/quote"} {
				if a := node.do("POST", c.path+route, test.body, headers...); a.status != test.status {
					t.Errorf("%s, %s %.80q: got status %d, want %d", route, test.mediaType, test.body, a.status, test.status)
				}
			}
		}
	}
	m.do("GET", checkoutsRoute, "", m.admin...).wantContains(`"checkouts":[]`)
}

func TestTruncatedOpeningBuysNothing(t *testing.T) {
	m, c := openPricedShop(t)
	for _, name := range openingFields {
		body := `{ "` + name + `":null}`
		for n := 1; n < len(body); n++ {
			m.openWith(c, body[:n], m.storefront...).wantProblem(400, "malformed-request", "")
		}
	}
}

func TestOpeningOfUnknownLength(t *testing.T) {
	m, c := openPricedShop(t)
	send := func(start string, rest io.Reader) response {
		r := httptest.NewRequest("POST", c.path+"/checkout", io.MultiReader(strings.NewReader(start), rest))
		setHeaders(r, slices.Concat(c.credentials, []string{"Cart-Context", c.seen, "Content-Type", jsonType}))
		return m.send(r)
	}
	blank := strings.Repeat(" ", maxBody)

	send(" ", iotest.ErrReader(io.ErrUnexpectedEOF)).want(400).wantContains("body_incomplete")
	send(blank, strings.NewReader(` {"expected_total":`+eur(1)+`}`)).want(413)
	send(blank, strings.NewReader("")).want(201)
}

// erasure is a request that erases zoe's data.
type erasure struct {
	method, path string // the path ends with ? or &
	status       int
}

// erasuresOfZoe sells something to zoe as a guest and as the customer ada. It returns a request for each erasure route, and
// the paths of the data.
func (m *fullShop) erasuresOfZoe() (erasures []erasure, data []string) {
	c := m.cartScene()
	sale := m.buy(c.path, "zoe@shop.example", c.credentials...)
	customerSale := m.buy(m.cartOf("ada"), "zoe@shop.example", as("ada")...)
	return []erasure{
		{"POST", sale + "/erase?", 200},
		{"DELETE", "/v1/customers/ada?", 204},
		{"DELETE", zoe + "&", 204},
		{"DELETE", m.cartScene().path + "?", 204},
	}, []string{sale, customerSale}
}

func TestErasuresRejectBadRequests(t *testing.T) {
	m := openFullShop(t)
	erasures, data := m.erasuresOfZoe()

	for _, node := range m.directAndForwarded() {
		for _, e := range erasures {
			for _, query := range []string{"dry_run=true", "erase_options=true&erase_options=false", "erase_options=%"} {
				node.do(e.method, e.path+query, "", m.admin...).wantProblem(400, "malformed-request", "")
			}
			for _, test := range badBodies {
				headers := slices.Concat(m.admin, []string{"Content-Type", test.mediaType})
				if a := node.do(e.method, e.path, test.body, headers...); a.status != test.status {
					t.Errorf("%s, %s %.80q: got status %d, want %d", e.path, test.mediaType, test.body, a.status, test.status)
				}
			}
		}
		for _, e := range erasures[:3] { // a cart's erasure has no options
			node.do(e.method, e.path, `{"erase_options":"false"}`, m.admin...).wantProblem(422, "validation-failed", "/erase_options")
		}
	}

	for _, path := range data {
		m.do("GET", path, "", m.admin...).want(200).wantContains("zoe@")
	}
	m.do("GET", erasures[3].path, "", m.admin...).want(200)
}

// Erasing a customer looks for a cart in each currency, so this test does not try every pair of a body and a label.
func TestPlaceholderBodyOfErasureCountsAsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := openFullShop(t)
		erasures, _ := m.erasuresOfZoe()

		for i := range max(len(placeholderBodies), len(placeholderHeaders)) {
			body := placeholderBodies[i%len(placeholderBodies)]
			label := placeholderHeaders[i%len(placeholderHeaders)]
			erasures[3].path = m.cartScene().path
			for _, e := range erasures {
				m.do(e.method, e.path, body, slices.Concat(m.admin, label)...).want(e.status)
			}
		}
	})
}

func TestForwardedErasureKeepsItsBody(t *testing.T) {
	m := openFullShop(t)
	erasures, data := m.erasuresOfZoe()
	entry := m.directAndForwarded()[1]

	for _, e := range slices.Backward(erasures[:3]) {
		entry.do(e.method, e.path, `{"erase_options":false}`, m.admin...).want(e.status).wantOptions(0)
	}
	for _, path := range data {
		m.do("GET", path, "", m.admin...).want(200).wantNo("zoe@").wantContains("For Zed")
	}
}
