package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/api/overload"
	"cartd/cart"
)

// shedBelow is a Shedder that refuses all requests below a priority, and records the latest request.
type shedBelow struct {
	limit, asked overload.Priority
	mayWait      bool
}

func (s *shedBelow) Decide(r overload.Request) overload.Decision {
	s.asked, s.mayWait = r.Priority, r.MayWait
	return overload.Decision{Admitted: r.Priority >= s.limit}
}

func (s *shedBelow) option(o *Options, _ *cart.Options) { o.Shedder = s }

func TestOverloadPriorities(t *testing.T) {
	const id = "AAAAAAAAAAAAAAAAAAAAAA"
	const ofCart, ofCheckout = "/v1/carts/" + id, "/v1/checkouts/" + id
	const read, write, opening, essential = overload.Read, overload.Write, overload.Opening, overload.Essential
	keys, withKeys, _ := withAPIKeys(t, "storefront")
	shedder := new(shedBelow)
	s := open(t, withKeys, shedder.option)
	token := s.create(`{"currency":"EUR"}`).token
	shedder.limit = essential + 1
	for _, headers := range [][]string{nil, {"Authorization", "Bearer " + NewKey()}} {
		s.do("POST", ofCheckout+"/settle", "", headers...)
		if shedder.asked != read {
			t.Errorf("settle without valid credentials has priority %d", shedder.asked)
		}
	}
	for _, test := range []struct {
		request          string
		keyless, withKey overload.Priority
	}{
		{"GET " + ofCart, read, read},
		{"HEAD " + ofCart, read, read},
		{"GET " + ofCart + "/events", read, read},
		{"POST " + ofCart + "/events/tickets", read, read},
		{"GET /v1/availability", read, read},
		{"GET /v1/checkouts", read, read},
		{"POST /v1/carts", write, write},
		{"POST " + ofCart + "/line-items", write, write},
		{"POST " + ofCart + "/quote", write, write},
		{"POST " + ofCart + "/checkout", opening, opening},
		{"POST " + ofCheckout + "/pay", opening, essential},
		{"GET " + ofCheckout, opening, essential},
		{"POST " + ofCheckout + "/cancel", opening, essential},
		{"POST " + ofCheckout + "/payments", opening, essential},
		{"PATCH " + ofCheckout + "/payments/1", opening, essential},
		{"POST " + ofCheckout + "/complete", opening, essential},
		{"POST " + ofCheckout + "/settle", essential, essential},
		{"GET /readyz", 0, 0},
	} {
		method, path, _ := strings.Cut(test.request, " ")
		for credential, want := range map[string]overload.Priority{
			"": test.keyless, "Bearer " + keys[0]: test.withKey, "Shopper " + keys[0]: test.withKey,
		} {
			r := httptest.NewRequest(method, path, nil)
			r.Header.Set("Cart-Token", token)
			if credential != "" {
				r.Header.Set("Authorization", credential)
			}
			shedder.asked = 0
			s.handler.ServeHTTP(httptest.NewRecorder(), r)
			if shedder.asked != want {
				t.Errorf("%s with %.8q has priority %d, want %d", test.request, credential, shedder.asked, want)
			}
		}
	}
}

func TestRefusalHasNoEffect(t *testing.T) {
	const origin = "https://shop.example"
	shedder := new(shedBelow)
	lines, withLog := logging(LogFailures)
	s := open(t, withLog, guarded(Guard{Origins: []string{origin}, Rate: 1, Burst: 3}), shedder.option)
	c := s.create(`{"currency":"EUR"}`)
	add := func() response {
		return s.do("POST", c.path+"/line-items", `{"sku":"A"}`, "Cart-Token", c.token, "Idempotency-Key", "once", "Origin", origin)
	}

	shedder.limit = overload.Opening
	for range 10 { // more than the rate limit allows
		a := add()
		a.wantProblem(http.StatusServiceUnavailable, "overloaded", "")
		readable := a.header.Get("Access-Control-Allow-Origin") == origin && strings.Contains(a.header.Get("Access-Control-Expose-Headers"), "Retry-After")
		if !readable || a.header.Get("Retry-After") != "1" {
			t.Fatalf("got the headers %v", a.header)
		}
	}
	if lines.Len() > 0 {
		t.Errorf("refusals were logged:\n%s", lines)
	}

	shedder.limit = 0
	a := add().want(http.StatusOK)
	if got := a.cart().TotalQuantity; got != 1 || a.header.Get("Idempotent-Replayed") != "" {
		t.Errorf("got %d units and the headers %v", got, a.header)
	}
}

// earlyShedder refuses every request, and asks its client to wait.
type earlyShedder struct{ wait time.Duration }

func (s *earlyShedder) Decide(r overload.Request) overload.Decision {
	if !r.Patient {
		return overload.Decision{}
	}
	return overload.Decision{Wait: s.wait}
}

func TestRetryAfterOfEarlyRefusals(t *testing.T) {
	const ofCart = "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA"
	keys, withKeys, _ := withAPIKeys(t, "storefront")
	shedder := new(earlyShedder)
	s := open(t, withKeys, func(o *Options, _ *cart.Options) { o.Shedder = shedder })

	for _, test := range []struct {
		request, credential string
		wait                time.Duration
		want                string
	}{
		{"GET " + ofCart, "", 0, "1"},
		{"GET " + ofCart, "", 300 * time.Millisecond, "1"},
		{"GET " + ofCart, "", 4300 * time.Millisecond, "5"},
		{"POST " + ofCart + "/line-items", "", 15 * time.Second, "15"},
		{"POST " + ofCart + "/line-items", "Bearer " + NewKey(), 5 * time.Second, "5"},
		{"POST " + ofCart + "/line-items", "Bearer " + keys[0], 5 * time.Second, "1"},
		{"POST " + ofCart + "/line-items", "Shopper " + keys[0], 5 * time.Second, "1"},
		{"POST " + ofCart + "/quote", "", 5 * time.Second, "1"},
	} {
		shedder.wait = test.wait
		method, path, _ := strings.Cut(test.request, " ")
		r := httptest.NewRequest(method, path, nil)
		if test.credential != "" {
			r.Header.Set("Authorization", test.credential)
		}

		w := httptest.NewRecorder()
		s.handler.ServeHTTP(w, r)
		if got := w.Header().Get("Retry-After"); w.Code != http.StatusServiceUnavailable || got != test.want {
			t.Errorf("%s with %.8q and a wait of %v: got %d and Retry-After %q, want 503 and %q",
				test.request, test.credential, test.wait, w.Code, got, test.want)
		}
	}
}

func TestOwnersRefusalIsFinal(t *testing.T) {
	shedder := new(shedBelow)
	owner := open(t, shedder.option, func(o *Options, _ *cart.Options) { o.Relayed = func(*http.Request) bool { return false } })
	c := owner.create(`{"currency":"EUR"}`)
	first, second := &handlerOwner{Handler: owner.handler}, &handlerOwner{Handler: owner.handler}
	lines, withLog := logging(LogFailures)
	entry := open(t, withLog, func(o *Options, _ *cart.Options) { o.Forwarder = owners{first, second} })

	shedder.limit = overload.Opening
	entry.do("GET", c.path, "", "Cart-Token", c.token).wantProblem(http.StatusServiceUnavailable, "overloaded", "")
	entry.do("POST", c.path+"/line-items", `{"sku":"A"}`, "Cart-Token", c.token).wantProblem(http.StatusServiceUnavailable, "overloaded", "")
	if len(first.seen) != 2 || len(second.seen) != 0 {
		t.Errorf("the owners got %d and %d requests, want 2 and 0", len(first.seen), len(second.seen))
	}
	if shedder.mayWait {
		t.Error("the owner may defer a forwarded request, although its sender would try other owners meanwhile")
	}
	if lines.Len() > 0 {
		t.Errorf("refusals were logged:\n%s", lines)
	}
}

// slowShedder decides about each request after a wait.
type slowShedder struct {
	wait    time.Duration
	refuses bool
}

func (s *slowShedder) Decide(overload.Request) overload.Decision {
	time.Sleep(s.wait)
	return overload.Decision{Admitted: !s.refuses}
}

// deadlineRecorder records the deadlines that a handler sets.
type deadlineRecorder struct {
	*httptest.ResponseRecorder
	read, write time.Time
}

func (r *deadlineRecorder) SetReadDeadline(at time.Time) error {
	r.read = at
	return nil
}

func (r *deadlineRecorder) SetWriteDeadline(at time.Time) error {
	r.write = at
	return nil
}

// A request that outlasts a pause in the queue has used up the server's timeouts.
func TestDeadlinesAreRenewedAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pause = 40 * time.Second
		shedder := new(slowShedder)
		s := open(t, func(o *Options, _ *cart.Options) { o.Shedder = shedder })

		for _, test := range []struct {
			slowShedder
			body                string
			wantRead, wantWrite bool
		}{
			{slowShedder{wait: time.Second}, `{"currency":"EUR"}`, false, false},
			{slowShedder{wait: pause}, `{"currency":"EUR"}`, true, true},
			{slowShedder{wait: pause}, "", false, true},
			{slowShedder{wait: pause, refuses: true}, "", false, true},
		} {
			*shedder = test.slowShedder
			r := httptest.NewRequest("POST", "/v1/carts", strings.NewReader(test.body))
			r.Header.Set("Content-Type", "application/json")
			w := &deadlineRecorder{ResponseRecorder: httptest.NewRecorder()}
			s.handler.ServeHTTP(w, r)

			read, write := w.read.After(time.Now()), w.write.After(time.Now())
			if read != test.wantRead || write != test.wantWrite {
				t.Errorf("after %v with the body %q: renewed the read and write deadlines: %v, %v; want %v, %v",
					test.wait, test.body, read, write, test.wantRead, test.wantWrite)
			}
		}
	})
}
