package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/crdt"
)

// from returns a copy of s whose requests come from the given address.
func (s *shop) from(address string) *shop {
	there := *s
	there.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = address + ":1"
		s.handler.ServeHTTP(w, r)
	})
	return &there
}

func longTimeout(o *Options, _ *cart.Options) { o.Timeout = time.Minute }

func TestDailyCarts(t *testing.T) {
	const body = `{"currency":"EUR"}`
	key := NewKey()
	keys, err := ParseKeys(KeyLine(key, Storefront, "shop"))
	if err != nil {
		t.Fatal(err)
	}
	s := open(t, longTimeout, guarded(Guard{DailyCarts: 1}), func(o *Options, _ *cart.Options) { o.Keys = func() *Keys { return keys } })
	s.do("POST", "/v1/carts", `{`).want(http.StatusBadRequest) // a rejected request is not charged
	c := s.create(body)
	rejected := s.do("POST", "/v1/carts", body)
	rejected.wantProblem(http.StatusTooManyRequests, "rate-limited", "")
	if wait, _ := strconv.Atoi(rejected.header.Get("Retry-After")); wait < 80_000 || wait > 86_400 {
		t.Errorf("Retry-After is %d, want about a day", wait)
	}
	s.do("POST", c.path+"/line-items", `{"sku":"A"}`).want(http.StatusOK)
	s.do("POST", "/v1/carts", body, "Authorization", "Bearer "+key).want(http.StatusCreated)

	for _, test := range []struct {
		who, address, forwarded string
		status                  int
	}{
		{"another address", "192.0.2.2", "", 201},
		{"same address, spoofed header", "192.0.2.2", "198.51.100.1", 429},
		{"an IPv6 /56", "[2001:db8:0:1::1]", "", 201},
		{"another subnet of that /56", "[2001:db8:0:2::1]", "", 429},
		{"the next /56", "[2001:db8:0:100::1]", "", 201},
		{"a shopper behind an unconfigured proxy", "10.0.0.1", "198.51.100.1", 201},
		{"a second shopper behind that proxy", "10.0.0.1", "198.51.100.2", 201},
		{"the first shopper, spoofed header", "10.0.0.1", "198.51.100.3, 198.51.100.1", 429},
	} {
		if a := s.from(test.address).do("POST", "/v1/carts", body, "X-Forwarded-For", test.forwarded); a.status != test.status {
			t.Errorf("%s: got %d, want %d", test.who, a.status, test.status)
		}
	}
}

// An address cannot store more than its daily byte quota, whatever the shape of its writes and whether or not they are
// forwarded.
func TestDailyBytes(t *testing.T) {
	const maxCount = 32 << 10
	owner := open(t, longTimeout, dev)
	list := func(format string) string {
		var items []string
		for i := range 20 {
			items = append(items, fmt.Sprintf(format, i))
		}
		return strings.Join(items, ",")
	}
	for name, operations := range map[string]string{
		"long texts":  `{"type":"add","sku":"#","metadata":{"a":"` + strings.Repeat("x", 500) + `"}}`,
		"many fields": `{"type":"add","sku":"#","metadata":{` + list(`"%d":"x"`) + `}}`,
		"many lines":  list(`{"type":"add","sku":"#-%d"}`),
	} {
		for where, forwarder := range map[string]Forwarder{"at an owner": nil, "forwarded": owners{&handlerOwner{Handler: owner.handler}}} {
			t.Run(name+" "+where, func(t *testing.T) {
				s := *owner
				s.t = t
				s.handler = New(Options{Service: s.service, Dev: true, Timeout: time.Minute, Forwarder: forwarder, Guard: Guard{DailyBytes: maxCount}})
				c := s.create(`{"currency":"EUR"}`)
				last := response{status: http.StatusOK}
				for i := 0; last.status == http.StatusOK && i < 100; i++ {
					n := strconv.Itoa(i)
					last = s.do("POST", c.path+"/operations", `{"operations":[`+strings.ReplaceAll(operations, "#", n)+`]}`, "Idempotency-Key", n)
				}
				last.wantProblem(http.StatusTooManyRequests, "rate-limited", "")
				id, _ := rules.ParseID(c.ID)
				state, err := s.service.Read(t.Context(), id, cart.Access{Trusted: true}, nil)
				if err != nil {
					t.Fatal(err)
				}
				if stored := len(crdt.AppendState(nil, state)); stored > maxCount || stored < maxCount/20 {
					t.Errorf("%d bytes are stored, want 5 to 100 percent of the quota of %d", stored, maxCount)
				}
			})
		}
	}
}

func TestBeyondDailyBytes(t *testing.T) {
	s := open(t, longTimeout, guarded(Guard{DailyBytes: 1}))
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	s.do("POST", "/v1/carts", `{"currency":"EUR"}`).want(http.StatusTooManyRequests)
	s.do("GET", c.path, "").want(http.StatusOK)
	s.do("POST", c.path+"/events/tickets", "").want(http.StatusCreated)
	for _, w := range writes(c.LineItems[0].ID) {
		if a := s.do(w[0], c.path+w[1], w[2]); (a.status == http.StatusTooManyRequests) == (w[0] == "DELETE") {
			t.Errorf("%s %s: %d", w[0], w[1], a.status)
		}
	}
}

func TestStreamsOfAnAddress(t *testing.T) {
	s := open(t, longTimeout, guarded(Guard{Rate: 1_000_000, Burst: 2, ClientStreams: 3}))
	server, c := s.serve(), s.create(`{"currency":"EUR"}`)
	for i := range 3 {
		if status := follow(t, server.URL+c.path+"/events").status; status != http.StatusOK {
			t.Fatalf("stream %d: %d", i+1, status)
		}
	}
	same := s.from("127.0.0.1")
	if wait := same.do("GET", c.path+"/events", "").want(http.StatusTooManyRequests).header.Get("Retry-After"); wait != "60" {
		t.Errorf("Retry-After is %s, want 60", wait)
	}
	same.do("GET", c.path, "").want(http.StatusOK)
}

func TestLimitPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pages := LimitPages(Options{Guard: Guard{PageBytes: 1 << 20}}, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/large":
				w.Write(make([]byte, 256<<10))
			case "/unread":
				w.Header().Set("Content-Length", strconv.Itoa(512<<10))
				w.Write([]byte{0})
			}
		}))
		for i, step := range []struct {
			after      time.Duration
			from, path string
			served     int // requests served out of 100
		}{
			{0, "192.0.2.1", "/small", 64},
			{0, "192.0.2.1", "/v1/carts/x", 100},
			{0, "192.0.2.1", "/readyz", 100},
			{0, "192.0.2.2", "/large", 4},
			{0, "192.0.2.3", "/unread", 2},
			{pagePeriod / 2, "192.0.2.1", "/large", 2},
		} {
			synctest.Sleep(step.after)
			statuses := make(map[int]int)
			for range 100 {
				w, r := httptest.NewRecorder(), httptest.NewRequest("GET", step.path, nil)
				r.RemoteAddr = step.from + ":1"
				pages.ServeHTTP(w, r)
				statuses[w.Code]++
			}
			if statuses[http.StatusOK] != step.served || statuses[http.StatusTooManyRequests] != 100-step.served {
				t.Errorf("step %d: got statuses %v, want %d served", i, statuses, step.served)
			}
		}
	})
}
