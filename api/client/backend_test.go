package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"cartd/api"
	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	ledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/internal/testutil"
)

// inProcess passes requests to a handler without a network, so that a test can use simulated time.
type inProcess struct{ http.Handler }

func (p inProcess) Do(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	r = r.Clone(r.Context())
	if r.Body == nil {
		r.Body = http.NoBody
	}
	p.ServeHTTP(w, r)
	return w.Result(), nil
}

func check[T any](v T, err error) T {
	must(err)
	return v
}

type noProvider struct{}

func (noProvider) Call(context.Context, payment.Call) (payment.Reply, error) {
	return payment.Reply{}, errors.New("there is no provider")
}

// withBackEnd runs a test in simulated time, so that a busy machine cannot make the node time out.
func withBackEnd(t *testing.T, test func(*testing.T, *client.BackEnd)) {
	synctest.Test(t, func(t *testing.T) { test(t, newBackEnd(t)) })
}

// newBackEnd starts a node that sells PAPER, and returns a client with a storefront key.
func newBackEnd(t *testing.T) *client.BackEnd {
	ctx, dir := t.Context(), t.TempDir()
	catalog := new(rules.Catalogue)
	must(catalog.Put("PAPER", rules.Details{UnitPrice: &rules.Money{Amount: 450, Currency: "EUR"}}))
	carts := cart.New(cart.Options{
		Store:       check(sqlite.Open(ctx, dir, sqlite.Options{})),
		Catalogue:   func() *rules.Catalogue { return catalog },
		CustomerKey: func() (*rules.CustomerKey, error) { return &rules.CustomerKey{1}, nil },
	})
	sales := check(ledger.Open(ctx, dir, sqlledger.Options{}))
	checkouts := checkout.New(checkout.Options{Carts: carts, Ledger: sales})
	payments := payment.New(payment.Options{Checkouts: checkouts, Ledger: sales, Endpoint: noProvider{}})
	t.Cleanup(func() { must(errors.Join(carts.Close(context.WithoutCancel(ctx)), sales.Close())) })

	key := api.NewKey()
	keys := check(api.ParseKeys(api.KeyLine(key, api.Storefront, "")))
	backEnd := check(client.NewBackEnd("http://cartd.test", key))
	backEnd.HTTP = inProcess{api.New(api.Options{
		Service: carts, Checkouts: checkouts, Payments: payments, Keys: func() *api.Keys { return keys },
	})}
	return backEnd
}

var paper = client.CartCreate{Currency: "EUR", LineItems: []client.LineItemAdd{{SKU: "PAPER"}}}

func wantProblem(t *testing.T, err error, want string) {
	t.Helper()
	if client.ProblemTypeOf(err) != want {
		t.Errorf("got error %v, want %s", err, want)
	}
}

func TestBackEndReturnsRejectionsAsErrors(t *testing.T) {
	withBackEnd(t, func(t *testing.T, b *client.BackEnd) {
		unknown := strings.Repeat("A", 22)
		_, err := b.SettleCheckout(t.Context(), unknown)
		wantProblem(t, err, client.ProblemCheckoutNotFound)
		wantProblem(t, b.EraseCustomer(t.Context(), "ada"), client.ProblemForbidden)
	})
}

func TestBackEndServesManyCarts(t *testing.T) {
	withBackEnd(t, func(t *testing.T, b *client.BackEnd) {
		ctx := t.Context()
		first := check(b.CreateCart(ctx, paper))
		var clients sync.WaitGroup
		for range 8 {
			clients.Go(func() {
				check(b.CreateCart(ctx, paper))
				check(b.AddLineItem(ctx, first.ID, client.LineItemAdd{SKU: "PAPER"}))
			})
		}
		clients.Wait()

		// The first context shows only the first unit.
		if got := check(b.ClearLineItems(ctx, first.ID, client.Seen(first.Context))); got.TotalQuantity != 8 {
			t.Errorf("the first cart has %d units, want 8", got.TotalQuantity)
		}
	})
}

func TestBatchErrorNamesTheOperation(t *testing.T) {
	withBackEnd(t, func(t *testing.T, b *client.BackEnd) {
		created := check(b.CreateCart(t.Context(), paper))
		guest := b.ForGuest(created.Token) // a back end may add any SKU
		add := func(sku string) client.Operation { return client.Operation{Type: client.OperationTypeAdd, SKU: &sku} }
		for want, operations := range map[string][]client.Operation{
			"(at /operations/1/sku)":             {add("PAPER"), add("TYPO")},
			"(at /operations/0/sku, and 1 more)": {add("TYPO"), add("PAPER"), add("OTHER")},
		} {
			_, err := guest.ApplyOperations(t.Context(), created.ID, client.OperationBatch{Operations: operations})
			if err == nil || !strings.HasSuffix(err.Error(), want) {
				t.Errorf("got error %v, want one that ends with %s", err, want)
			}
		}
	})
}

func TestOpeningHasOneResult(t *testing.T) {
	withBackEnd(t, func(t *testing.T, b *client.BackEnd) {
		ctx := t.Context()
		quoted := check(b.QuoteCart(ctx, check(b.CreateCart(ctx, paper)).ID))
		editors := []client.RequestEditorFn{client.Seen(quoted.Context), client.ExpectQuote(quoted.Quote), client.Header("Idempotency-Key", "once")}
		opened := check(b.OpenCheckout(ctx, quoted.ID, editors...))
		repeated := check(b.OpenCheckout(ctx, quoted.ID, editors...))
		if opened.ID != repeated.ID || repeated.Total.String() != "4.50 EUR" {
			t.Errorf("got %+v and then %+v, want one checkout for 4.50 EUR", opened, repeated)
		}

		// A conflict includes the context for the retry.
		_, err := b.OpenCheckout(ctx, quoted.ID, client.Seen(quoted.Context), client.ExpectTotal(client.Money{Amount: 1, Currency: "EUR"}))
		conflict, _ := errors.AsType[*client.Problem](err)
		check(b.OpenCheckout(ctx, quoted.ID, client.Seen(conflict.Cart.Context), client.ExpectQuote(*conflict.Quote)))
	})
}

func TestBackEndActsForAShopper(t *testing.T) {
	withBackEnd(t, func(t *testing.T, b *client.BackEnd) {
		ctx := t.Context()
		guest := check(b.ForGuest("").CreateCart(ctx, paper))
		check(b.ForGuest(guest.Token).GetCart(ctx, guest.ID))
		for _, stranger := range []*client.BackEnd{b.ForGuest(""), b.ForCustomer(""), b.ForCustomer("ada"), b.ForGuest(guest.Token).ForCustomer("ada")} {
			if _, err := stranger.GetCart(ctx, guest.ID); client.ProblemTypeOf(err) == "" {
				t.Errorf("got error %v, want a rejection", err)
			}
		}

		merged := check(b.ForCustomer("Zoë 王").MergeCart(ctx, client.CartMerge{CartID: guest.ID, Token: guest.Token}))
		own := check(b.ForCustomer("Zoë 王").GetMyCart(ctx, "EUR", client.Seen(merged.Context)))
		if own.TotalQuantity != 1 || *own.CustomerID != "Zoë 王" || merged.Context == "" {
			t.Errorf("got %+v after the merge %+v", own, merged)
		}
		for _, id := range []string{"ada ", " ada", "a\nb"} {
			_, err := b.ForCustomer(id).GetMyCart(ctx, "EUR")
			wantProblem(t, err, client.ProblemMalformedRequest)
		}
	})
}

func TestBackEndEscapesIDs(t *testing.T) {
	withBackEnd(t, func(t *testing.T, b *client.BackEnd) {
		ctx := t.Context()
		id := check(b.CreateCart(ctx, paper)).ID
		if got := check(b.PutDiscountCode(ctx, id, "A/B ü?{x}%")).DiscountCodes; !slices.Equal(got, []string{"A/B ü?{x}%"}) {
			t.Errorf("got the codes %q", got)
		}
		for _, line := range []string{"", ".", ".."} {
			_, err := b.RemoveLineItem(ctx, id, line)
			wantProblem(t, err, client.ProblemValidationFailed)
		}
	})
}

func TestNewBackEndChecksItsArguments(t *testing.T) {
	for _, test := range []struct{ url, key, want string }{
		{"", "cartd_a", "URL 1"},
		{"localhost:8080", "cartd_a", "URL 1"},
		{"http://a.test,", "cartd_a", "URL 2"},
		{"http://a.test", "", "API key"},
		{"http://a.test", "cartd_a\nhash storefront\n", "API key"},
	} {
		if _, err := client.NewBackEnd(test.url, test.key); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("NewBackEnd(%q, %q): got error %v, want one about the %s", test.url, test.key, err, test.want)
		}
	}
	if _, err := new(client.BackEnd).GetCart(t.Context(), "x"); err == nil {
		t.Error("a BackEnd without a URL returned no error")
	}
}

// TestBackEndHasEveryOperation compares each method's request with that of the generated client.
func TestBackEndHasEveryOperation(t *testing.T) {
	var sent []string
	recorder := inProcess{http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent = append(sent, r.Method+" "+r.URL.String())
		w.Write([]byte("{}"))
	})}
	backEnd := check(client.NewBackEnd("http://cartd.test/base/", "key"))
	backEnd.HTTP = recorder
	generated := check(client.NewClientWithResponses("http://cartd.test/base/", client.WithHTTPClient(recorder)))

	withoutJSON := []string{"FollowCart", "GetOpenAPI", "GetReadiness"}
	for method, value := range reflect.ValueOf(generated).Methods() {
		name, ok := strings.CutSuffix(method.Name, "WithResponse")
		if !ok || strings.HasSuffix(name, "WithBody") || slices.Contains(withoutJSON, name) {
			continue
		}
		own := reflect.ValueOf(backEnd).MethodByName(name)
		if !own.IsValid() {
			t.Errorf("BackEnd has no method %s", name)
			continue
		}

		sent = nil
		callWithSamples(t.Context(), value)
		callWithSamples(t.Context(), own)
		if name == "ListChanges" { // only the BackEnd takes the cursor as an argument
			sent[0] += "?cursor=EUR&limit=200"
		}
		if len(sent) != 2 || sent[0] != sent[1] {
			t.Errorf("%s: the two clients sent %q", name, sent)
		}
	}
}

func TestUnsupportedFeedIsNotRetried(t *testing.T) {
	requests := 0
	backEnd := check(client.NewBackEnd("http://a.test,http://b.test", "key"))
	backEnd.HTTP = inProcess{http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests++
		w.WriteHeader(http.StatusConflict)
		w.Write([]byte(`{"type":"/problems/feed-unsupported","status":409}`))
	})}

	if _, err := backEnd.ListChanges(t.Context(), ""); client.ProblemTypeOf(err) != client.ProblemFeedUnsupported || requests != 1 {
		t.Errorf("got %v after %d requests", err, requests)
	}
}

func callWithSamples(ctx context.Context, method reflect.Value) {
	samples := []any{"EUR", 7, []string{"a", "b"}, &client.GetMyCartParams{Currency: "EUR"}, &client.ListCartsParams{Email: new("a@b")}}
	args := []reflect.Value{reflect.ValueOf(ctx)}
	for i := 1; i < method.Type().NumIn()-1; i++ {
		arg := reflect.Zero(method.Type().In(i))
		for _, sample := range samples {
			if reflect.TypeOf(sample) == arg.Type() {
				arg = reflect.ValueOf(sample)
			}
		}
		args = append(args, arg)
	}
	method.Call(args)
}

func TestEveryProblemTypeHasAConstant(t *testing.T) {
	source := testutil.ReadFile(t, "api/client/problem.go")
	found := 0
	for line := range strings.Lines(testutil.ReadFile(t, "api/openapi.yaml")) {
		name, ok := strings.CutPrefix(strings.TrimSpace(line), "- /problems/")
		if !ok {
			continue
		}
		found++
		if !strings.Contains(source, `= "/problems/`+name+`"`) {
			t.Errorf("problem.go has no constant for %s", name)
		}
	}
	if constants := strings.Count(source, `= "/problems/`) - 1; found != constants { // one is the prefix
		t.Errorf("the OpenAPI file has %d types, and problem.go has %d", found, constants)
	}
}

func TestMoneyPrintsItself(t *testing.T) {
	for want, m := range map[string]client.Money{
		"14.00 EUR": {Amount: 1400, Currency: "EUR"},
		"-0.05 USD": {Amount: -5, Currency: "USD"},
		"1400 JPY":  {Amount: 1400, Currency: "JPY"},
		"1.400 KWD": {Amount: 1400, Currency: "KWD"},
	} {
		if got := m.String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
