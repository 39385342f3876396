//go:build e2e

package customer

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"cartd/internal/cli"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// officeClient runs back-office commands against one node.
type officeClient struct {
	*harness.Process
	shop *harness.Merchant
}

func newOfficeClient(t *testing.T) officeClient {
	m := harness.NewMerchant(t)
	return officeClient{&harness.StartWithoutDev(t, m.Args("--data-dir", t.TempDir())...).Process, m}
}

// command runs a cartd command, checks that it exits with code, and returns its combined output.
func (d officeClient) command(code int, args ...string) string {
	d.T.Helper()
	var out strings.Builder
	if got := cli.Run(d.T.Context(), args, []string{"CARTD_URL=" + d.API + "/", "CARTD_API_KEY_FILE=" + d.shop.OfficeKey}, &out, &out); got != code {
		d.T.Errorf("%q: got exit code %d, want %d: %s", args, got, code, &out)
	}
	return out.String()
}

func (d officeClient) wantWords(text string, words ...string) {
	d.T.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			d.T.Errorf("output does not contain %q:\n%s", w, text)
		}
	}
}

func TestOfficeListsAllPages(t *testing.T) {
	t.Parallel()
	d := newOfficeClient(t)
	d.wantWords(d.command(0, "carts", "list"), "no carts")
	const cartsPerPage = 100 // the page size of "cartd carts list"
	ids := make([]string, cartsPerPage+3)
	for i := range ids {
		ids[i] = d.Guest("JPY").ID
	}
	d.wantWords(d.command(0, "carts", "list"), ids...)
	for args, want := range map[string]int{
		"":                            len(ids),
		"--json --state active":       len(ids),
		"--limit 101":                 101,
		"--updated-after 1h":          len(ids),
		"--updated-before 2020-01-01": 0,
		"--state merged":              0,
		"--customer-id nobody":        0,
	} {
		got := 0
		for line := range strings.Lines(d.command(0, strings.Fields("carts list "+args)...)) {
			if strings.Contains(line, "JPY") && json.Valid([]byte(line)) == strings.Contains(args, "--json") {
				got++
			}
		}
		if got != want {
			t.Errorf("%q lists %d carts, want %d", args, got, want)
		}
	}
}

func TestOfficeShowsExportsAndErases(t *testing.T) {
	t.Parallel()
	d := newOfficeClient(t)
	const name = "auth0|zoë/100% ?#"
	own, guest := d.CartOf(d.shop.Login(name, time.Hour), "EUR"), d.Guest("EUR")
	d.Operate(own, "set", "MUG", 2)
	d.Operate(guest, "add", "MUG", 1)
	d.Insist("POST", own.Path()+"/line-items", `{"sku":"TEE","options":{"size":"M"},"title":"Red tee","unit_price":{"amount":1205,"currency":"EUR"}}`, d.shop.BackEnd...)
	d.Insist("PATCH", own.Path(), `{"email":"zoe@example.com","note":"ring\nstate  paid"}`, own.As...)
	d.Merge(guest, own)

	listed, shown := d.command(0, "carts", "list", "--customer-id", name), d.command(0, "carts", "show", own.ID)
	t.Logf("\n%s\n%s", listed, shown)
	d.wantWords(listed, own.ID, "12.05 EUR  "+name+" <zoe@example.com>")
	d.wantWords(shown, `ring\nstate  paid`, "3 × MUG\n", "set 2", "from guest cart "+guest.ID, "1 × TEE size=M  Red tee  at 12.05 EUR")
	for _, text := range []string{d.command(0, "customers", "export", name), d.command(0, "carts", "show", "--json", own.ID)} {
		d.wantWords(text, name, own.ID, guest.ID)
		if !json.Valid([]byte(text)) {
			t.Errorf("invalid JSON: %s", text)
		}
	}
	d.wantWords(d.command(0, "customers", "erase", name), name+" is erased")
	d.wantWords(d.command(0, "carts", "list"), "no carts")
}

func TestOfficeErrors(t *testing.T) {
	t.Parallel()
	d := newOfficeClient(t)
	storefront := strings.TrimPrefix(d.shop.BackEnd[1], "Bearer ")
	moved := httptest.NewServer(http.RedirectHandler(d.API, http.StatusFound))
	defer moved.Close()
	for _, test := range []struct {
		code         int
		args, output string
	}{
		{0, "carts show --help", "--api-key-file"},
		{1, "carts show -AAAAAAAAAAAAAAAAAAAAA --json", "404 cart-not-found"},
		{1, "carts show -- --AAAAAAAAAAAAAAAAAAAA", "404 cart-not-found"},
		{2, "carts show", "one cart"},
		{2, "carts show 17", "not a cart id"},
		{2, "carts show --jsn", "did you mean --json?"},
		{2, "carts list --state sold", "active, merged or expired"},
		{2, "carts list --customer-id=", "the customer id"},
		{2, "carts list --updated-after yesterday", "must be a timestamp, date or age, such as 2026"},
		{2, "carts list --url localhost:8080", "--url must be a URL such as"},
		{1, "carts list --url " + d.Admin, "a node's --listen"},
		{1, "carts list --url " + d.API + "/v1", "the path in --url is wrong"},
		{1, "carts list --api-key-file=", "that has the admin scope"},
		{1, "carts list --api-key-file " + filetest.New(t, storefront), "403 forbidden"},
		{2, "carts list --api-key-file " + storefront, "got an API key instead of a file name"},
		{2, "carts list --api-key-file " + d.shop.APIKeys, "only their hashes"},
		{2, "carts list --api-key-file " + filetest.New(t, storefront+"\r\n"+storefront), "more than one"},
		{1, "customers erase zoe --url " + moved.URL, "not confirmed: " + moved.URL + " redirects"},
		{2, "customers erase " + strings.Repeat("z", 256), "the customer id"},
	} {
		output := d.command(test.code, strings.Fields(test.args)...)
		d.wantWords(output, test.output)
		if strings.Contains(output, storefront) {
			t.Errorf("the output contains the API key: %s", output)
		}
	}
}
