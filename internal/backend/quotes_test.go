package backend

import (
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/api"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

const fullQuote = `{"adjustments":[{"type":"discount","label":"<b>Sale</b>","amount":-280,"discount_code":"SPRING","line_item_id":"LINE"},
	{"type":"tax","label":"VAT","amount":481,"included":true,"rate":0.19,"metadata":{"rate":"19","code":"S"}}],
	"prices":[{"line_item_id":"LINE","unit_price":1200}],
	"shipping_options":[{"id":"express","label":"Express","amount":1200}],
	"messages":[{"code":"late","severity":"info","detail":"Ships in May.","discount_code":"WINTER","line_item_id":"LINE"}],
	"private_metadata":{"b":"2","a":"1"}}`

func TestQuote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := mugCart(t)
		line := v.Lines[0].ID
		q := newShop(t, func(w http.ResponseWriter, r *http.Request) {
			want := `{"type":"cart.quote","purpose":"checkout","cart":` + string(api.CartJSON(v)) + `}`
			if body, _ := io.ReadAll(r.Body); string(body) != want {
				t.Errorf("got %s, want %s", body, want)
			}
			_, _ = io.WriteString(w, strings.ReplaceAll(fullQuote, "LINE", line.String()))
		}).quotes()
		got, err := q.Quote(t.Context(), quote.Checkout, v)
		want := quote.Response{
			Adjustments: []quote.Adjustment{
				{Type: quote.Discount, Label: "<b>Sale</b>", Amount: -280, DiscountCode: "SPRING", Line: line},
				{Type: quote.Tax, Label: "VAT", Amount: 481, Included: true, Metadata: &[]rules.Pair{{Name: "code", Value: "S"}, {Name: "rate", Value: "19"}}},
			},
			ShippingOptions: []quote.ShippingOption{{ID: "express", Label: "Express", Amount: 1200}},
			Messages:        []quote.Message{{Code: "late", Severity: quote.Info, Detail: "Ships in May.", DiscountCode: "WINTER", Line: line}},
			Prices:          map[rules.LineID]int64{line: 1200},
			PrivateMetadata: []rules.Pair{{Name: "a", Value: "1"}, {Name: "b", Value: "2"}},
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	})
}

func fee(fields string) string {
	return `{"adjustments":[{"type":"fee","label":"Fee",` + fields + `}]}`
}

// quoteFaults maps responses to a part of their error, or to "" if they are valid.
var quoteFaults = map[string]string{
	`{ }`: "",
	`{"adjustments":null,"private_metadata":[]}`: "",
	fee(`"amount":-2801,"type":"discount"`):      "",
	fee(`"amount":-2800,"currency":"EUR"`):       "",

	fee(`"amount":1,"type":"discount"`):                         "adjustments[0].amount is 1, which would raise the total",
	fee(`"amount":-2801`):                                       "make the total negative",
	fee(`"amount":9223372036854775807`):                         "amount",
	fee(`"amount":9007199254740991`):                            "too large",
	fee(`"amount":1e2`):                                         "64-bit integer",
	fee(`"price":1`):                                            "/adjustments/0/amount is missing",
	fee(`"amount":{"amount":1,"currency":"EUR"}`):               "found object",
	fee(`"amount":1,"currency":"USD"`):                          `/adjustments/0/currency is "USD"`,
	fee(`"amount":1,"included":"false"`):                        "/adjustments/0/included must be true or false",
	fee(`"amount":1,"line_item_id":"MUG"`):                      "not the id of a line",
	fee(`"amount":1,"line_item_id":"AAAAAAAAAAAAAAAAAAAAAA"`):   "not the id of a line",
	fee(`"amount":1,"line_item_id":"BAAAAAAAAAAAAAAAAAAAAA"`):   "not in the cart",
	fee(`"amount":1,"type":"tip"`):                              "must be discount, shipping, tax or fee",
	fee(`"amount":1,"label":"a\nb"`):                            "control character",
	`{"adjustments":{}}`:                                        "must be an array",
	`{"adjustments":[null]}`:                                    "amount is missing",
	`{"shipping_options":[{"id":"a","label":"A","amount":.5}]}`: "not valid JSON",
	`{"shipping_options":[{"id":"a","label":"A"}]}`:             "/shipping_options/0/amount is missing",
	`{"messages":[{"code":"a","severity":"fatal"}]}`:            "severity",
	`{"private_metadata":{"a":1}}`:                              "values are strings",
	`{"discounts":[]}`:                                          "only unknown fields",

	`{"holds":[{"key":"gift","quantity":0,"limit":9007199254740991,"discount_code":null}]}`: "",
	`{"holds":[{"key":"gift","quantity":1}]}`:                                               "/holds/0/limit is missing",
	`{"holds":[{"key":"gift","limit":1}]}`:                                                  "/holds/0/quantity is missing",
	`{"holds":[{"key":"gift","quantity":1,"limit":-1}]}`:                                    "holds[0].limit is -1",
	`{"holds":[{"quantity":1,"limit":1}]}`:                                                  "holds[0].key",

	`{"holds":[{"key":"` + strings.Repeat("k", 1<<20) + `","quantity":1,"limit":1}]}`:     "holds[0].key",
	`{"holds":[` + strings.Repeat(`{"key":"k","quantity":1,"limit":1},`, 10_000) + `{}]}`: "/holds has more than 101 entries",

	`{"messages":[{}` + strings.Repeat(",{}", quote.MaxMessages) + `]}`: "has more than",
}

func ignoreWarning(*Error) {}

func TestDecodeQuote(t *testing.T) {
	v := mugCart(t)
	for body, fault := range quoteFaults {
		if _, err := decodeQuote([]byte(body), quote.Checkout, v, ignoreWarning); (err == nil) != (fault == "") || !strings.Contains(fmt.Sprint(err), fault) {
			t.Errorf("%.100s: got %v, want %q", body, err, fault)
		}
	}
}

func TestDecodePrices(t *testing.T) {
	v := mugCart(t)
	v.Lines = append(v.Lines, rules.LineView{ID: rules.LineID{1}, Quantity: 1_000_000})
	ids := strings.NewReplacer("MUG", `"line_item_id":"`+v.Lines[0].ID.String()+`"`, "BULK", `"line_item_id":"`+v.Lines[1].ID.String()+`"`)
	for prices, fault := range map[string]string{
		`[ ]`: "",
		`[{MUG,"unit_price":0},{BULK,"unit_price":5}]`: "",
		`[{MUG,"unit_price":1},{MUG,"unit_price":1}]`:  "already has a price",
		`[{MUG,"unit_price":-1}]`:                      "must be between 0 and",
		`[{MUG,"unit_price":100000000001}]`:            "must be between 0 and",
		`[{BULK,"unit_price":100000000000}]`:           "subtotal too large",
		`[{MUG,"unit_price":1.5}]`:                     "64-bit integer",
		`[{MUG,"unit_price":1,"currency":"USD"}]`:      "/prices/0/currency",
		`[{MUG}]`:                    "/prices/0/unit_price is missing",
		`{"1":{MUG,"unit_price":1}}`: "must be an array",

		`[{"unit_price":1},{MUG,"unit_price":1}]`:                    "/prices/0/line_item_id is missing",
		`[{"line_item_id":"BAAAAAAAAAAAAAAAAAAAAA","unit_price":1}]`: "not in the cart",
	} {
		_, err := decodeQuote([]byte(`{"prices":`+ids.Replace(prices)+`}`), quote.Display, v, func(e *Error) { t.Error(e) })
		if (err == nil) != (fault == "") || !strings.Contains(fmt.Sprint(err), fault) {
			t.Errorf("%s: got %v, want %q", prices, err, fault)
		}
	}
}

// These responses use cartd's names for data of the shop's own.
func TestShopsOwnFieldsAreStillIgnored(t *testing.T) {
	for _, body := range []string{
		fee(`"amount":1,"metadata":{"rate":0.19}`),
		fee(`"amount":1,"metadata":{"trace":"` + strings.Repeat("x", rules.MaxMetadataValue+1) + `"}`),
		`{"prices":{"net":100},` + fee(`"amount":1`)[1:],
	} {
		var warning *Error
		got, err := decodeQuote([]byte(body), quote.Checkout, mugCart(t), func(e *Error) { warning = e })
		want := quote.Response{Adjustments: []quote.Adjustment{{Type: quote.Fee, Label: "Fee", Amount: 1}}}
		if err != nil || warning == nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%.100s: got %+v, error %v and warning %v", body, got, err, warning)
		}
	}
}

func TestDisplayQuoteIgnoresHolds(t *testing.T) {
	if r, err := decodeQuote([]byte(`{"holds":[{"limit":-1}]}`), quote.Display, mugCart(t), ignoreWarning); err != nil || r.Holds != nil {
		t.Errorf("got %v, %v", r.Holds, err)
	}
}

func FuzzDecodeQuote(f *testing.F) {
	v := mugCart(f)
	f.Add([]byte(strings.ReplaceAll(fullQuote, "LINE", v.Lines[0].ID.String())))
	for body := range quoteFaults {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		r, err := decodeQuote(body, quote.Checkout, v, ignoreWarning)
		wantPrintable(t, err)
		discounted := slices.ContainsFunc(r.Adjustments, func(a quote.Adjustment) bool { return a.Type == quote.Discount })
		if total, ok := quote.Total(v.Subtotal, r.Adjustments); !ok || total < 0 && !discounted || r.Check(v) != nil {
			t.Errorf("accepted %+v", r)
		}
	})
}

func TestHungDisplayQuotesSpareCheckouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newShop(t, hang)
		q, v := s.quotes(), mugCart(t)
		var shoppers sync.WaitGroup
		var waiting atomic.Int64
		for range 2 * maxQuoteCalls {
			shoppers.Go(func() {
				waiting.Add(1)
				defer waiting.Add(-1)
				_, _ = q.Quote(t.Context(), quote.Display, v)
			})
		}
		s.wantRequests(maxQuoteRequests)
		if waiting.Load() != maxQuoteCalls {
			t.Errorf("%d calls are waiting, want %d", waiting.Load(), maxQuoteCalls)
		}
		s.use(respond("{}"))
		began := time.Now()
		if _, err := q.Quote(t.Context(), quote.Checkout, v); err != nil || time.Since(began) > 0 {
			t.Errorf("a checkout got %v after %v", err, time.Since(began))
		}
		shoppers.Wait()
		if got := q.Stats(); got.Shed != 2*maxQuoteCalls-maxQuoteRequests || got.Errors["timeout"] != maxQuoteRequests {
			t.Errorf("got %+v", got)
		}
		if _, err := q.Quote(t.Context(), quote.Display, v); err != nil {
			t.Errorf("after the recovery: %v", err)
		}
	})
}
