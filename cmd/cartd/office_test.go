package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/api"
	"cartd/internal/testutil/filetest"
)

// officeDesk is a node, and somebody who runs commands against it.
type officeDesk struct {
	*process
	shop *merchant
}

func newOfficeDesk(t *testing.T) officeDesk {
	m := newMerchant(t)
	return officeDesk{&startWithoutDev(t, m.args("--data-dir", t.TempDir())...).process, m}
}

// command returns what a command prints, and fails unless it ends with a code.
func (d officeDesk) command(code int, args ...string) string {
	d.t.Helper()
	var out strings.Builder
	if got := run(d.t.Context(), args, []string{"CARTD_URL=" + d.api + "/", "CARTD_API_KEY_FILE=" + d.shop.officeKey}, &out, &out); got != code {
		d.t.Errorf("%q ends with %d, not %d: %s", args, got, code, &out)
	}
	return out.String()
}

func (d officeDesk) wantWords(text string, words ...string) {
	d.t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			d.t.Errorf("no %q in:\n%s", w, text)
		}
	}
}

func TestOfficeListsAllPages(t *testing.T) {
	t.Parallel()
	d := newOfficeDesk(t)
	d.wantWords(d.command(0, "carts", "list"), "no carts")
	ids := make([]string, cartsPerPage+3)
	for i := range ids {
		ids[i] = d.guest("JPY").id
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
			t.Errorf("%q lists %d carts, not %d", args, got, want)
		}
	}
}

func TestOfficeShowsExportsAndErases(t *testing.T) {
	t.Parallel()
	d := newOfficeDesk(t)
	const name = "auth0|zoë/100% ?#"
	own, guest := d.cartOf(d.shop.login(name, time.Hour), "EUR"), d.guest("EUR")
	d.operate(own, "set", "MUG", 2)
	d.operate(guest, "add", "MUG", 1)
	d.insist("POST", own.path()+"/line-items", `{"sku":"TEE","options":{"size":"M"},"title":"Red tee","unit_price":{"amount":1205,"currency":"EUR"}}`, d.shop.backEnd...)
	d.insist("PATCH", own.path(), `{"email":"zoe@example.com","note":"ring\nstate  paid"}`, own.as...)
	d.merge(guest, own)

	listed, shown := d.command(0, "carts", "list", "--customer-id", name), d.command(0, "carts", "show", own.id)
	t.Logf("\n%s\n%s", listed, shown)
	d.wantWords(listed, own.id, "12.05 EUR  "+name+" <zoe@example.com>")
	d.wantWords(shown, `ring\nstate  paid`, "3 × MUG\n", "set 2", "from the guest's cart "+guest.id, "1 × TEE size=M  Red tee  at 12.05 EUR")
	for _, text := range []string{d.command(0, "customers", "export", name), d.command(0, "carts", "show", "--json", own.id)} {
		if d.wantWords(text, name, own.id, guest.id); !json.Valid([]byte(text)) {
			t.Errorf("no JSON: %s", text)
		}
	}
	d.wantWords(d.command(0, "customers", "erase", name), name+" is erased")
	d.wantWords(d.command(0, "carts", "list"), "no carts")
}

func TestOfficeErrors(t *testing.T) {
	t.Parallel()
	d := newOfficeDesk(t)
	storefront := strings.TrimPrefix(d.shop.backEnd[1], "Bearer ")
	moved := httptest.NewServer(http.RedirectHandler(d.api, http.StatusFound))
	defer moved.Close()
	for _, test := range []struct {
		code       int
		args, said string
	}{
		{0, "carts show --help", "--api-key-file"},
		{1, "carts show -AAAAAAAAAAAAAAAAAAAAA --json", "404 cart-not-found"},
		{1, "carts show -- --AAAAAAAAAAAAAAAAAAAA", "404 cart-not-found"},
		{2, "carts show", "one cart"},
		{2, "carts show 17", "not the id of a cart"},
		{2, "carts show --jsn", "did you mean --json?"},
		{2, "carts list --state sold", cartStates},
		{2, "carts list --customer-id=", "the id of a customer"},
		{2, "carts list --updated-after yesterday", "not like 2026"},
		{2, "carts list --url localhost:8080", "--url must be like"},
		{1, "carts list --url " + d.admin, "a node's --listen"},
		{1, "carts list --url " + d.api + "/v1", "wrong path"},
		{1, "carts list --api-key-file=", "of the scope admin"},
		{1, "carts list --api-key-file " + filetest.New(t, storefront), "403 forbidden"},
		{2, "carts list --api-key-file " + storefront, "this is a key"},
		{2, "carts list --api-key-file " + d.shop.apiKeys, "only their hashes"},
		{2, "carts list --api-key-file " + filetest.New(t, storefront+"\r\n"+storefront), "more than one"},
		{1, "customers erase zoe --url " + moved.URL, "not confirmed: " + moved.URL + " redirects"},
		{2, "customers erase " + strings.Repeat("z", 256), "the id of a customer"},
	} {
		said := d.command(test.code, strings.Fields(test.args)...)
		if d.wantWords(said, test.said); strings.Contains(said, storefront) {
			t.Errorf("the key is shown: %s", said)
		}
	}
}

func TestOfficeTellsOfAnIncompleteList(t *testing.T) {
	var refused atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("cursor") {
			fmt.Fprint(w, `{"carts":[{"id":"first"}],"next_cursor":"more"}`)
			return
		}
		refused.Add(1)
		w.Header().Set("Retry-After", "0")
		http.Error(w, `{"type":"/problems/cart-unavailable","detail":"The store is away."}`, http.StatusServiceUnavailable)
	}))
	defer node.Close()
	code, listed, said := cartd(t, "carts", "list", "--url", node.URL)
	if code != 1 || !strings.Contains(listed, "first") || !strings.Contains(said, "incomplete: The store is away") || refused.Load() != officeAttempts {
		t.Errorf("exit code %d after %d attempts: %s%s", code, refused.Load(), listed, said)
	}
}

func TestOfficeKeepsTextText(t *testing.T) {
	const text, want = "<é\x1b[2J\u009b\u202e\u2028\n\t🙂", `<é\u001b[2J\u009b\u202e\u2028\n\t🙂`
	if got := printable(text); got != want {
		t.Errorf("%q", got)
	}
	encoded, _ := json.Marshal(text) // any string can be
	var out strings.Builder
	var back string
	if err := errors.Join(printJSON(&out, encoded, " "), json.Unmarshal([]byte(out.String()), &back)); err != nil || back != text || strings.ContainsAny(out.String(), "\u009b\u202e") {
		t.Errorf("%q: %v", &out, err)
	}
}

func TestOfficeMoney(t *testing.T) {
	for currency, want := range map[string]string{"EUR": "0.05 EUR", "JPY": "5 JPY", "KWD": "0.005 KWD"} {
		if got := inMajorUnits(api.Money{Amount: 5, Currency: currency}); got != want {
			t.Errorf("%s, not %s", got, want)
		}
	}
}
