package api

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"cartd/api/client"
	"cartd/cart"
)

// testMetrics is a registry that holds a handler's metrics.
type testMetrics struct{ *prometheus.Registry }

func (e testMetrics) text() string {
	w := httptest.NewRecorder()
	promhttp.HandlerFor(e, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	return w.Body.String()
}

// want fails the test unless the metrics output contains all the given lines.
func (e testMetrics) want(t *testing.T, lines ...string) {
	t.Helper()
	text := e.text()
	for _, line := range lines {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("the metrics do not contain %s:\n%s", line, text)
		}
	}
}

// withMetrics returns a registry and an option that records a handler's metrics in it.
func withMetrics() (testMetrics, func(*Options, *cart.Options)) {
	e := testMetrics{prometheus.NewPedanticRegistry()}
	return e, func(o *Options, _ *cart.Options) { o.Metrics = e }
}

// Requests are counted by route pattern, never by path, and errors are counted by problem name. A node also counts the
// requests that it only forwards.
func TestMetrics(t *testing.T) {
	metrics, option := withMetrics()
	owner := open(t, dev, option)
	c := owner.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	passing, option := withMetrics()
	o := Options{Forwarder: owners{&handlerOwner{Handler: owner.handler}}}
	option(&o, nil)
	other := *owner
	other.handler = New(o)
	for _, s := range []*shop{owner, &other} {
		s.do("GET", c.path, "").want(http.StatusOK)
		s.do("HEAD", c.path, "").want(http.StatusOK)
		s.do("PUT", c.path+"/discount-codes/SPRING", "", "Idempotency-Key", "one").want(http.StatusOK)
		s.do("POST", c.path+"/line-items", `{"sku":""}`).want(http.StatusUnprocessableEntity)
		s.do("GET", "/v1/carts/nobody's", "").want(http.StatusNotFound)
		s.do("GET", "/nothing", "").want(http.StatusNotFound)
		s.do("SPRING", c.path, "").want(http.StatusMethodNotAllowed)
	}
	both := []string{
		`refusals_total{problem="cart-not-found"} 1`,
		`refusals_total{problem="method-not-allowed"} 1`,
		`refusals_total{problem="not-found"} 1`,
		`request_duration_seconds_count{method="unmatched",route="unmatched",status="4xx"} 2`,
		`requests_in_flight 0`,
		`replays_total 1`, // the forwarded PUT repeats the direct one
		`panics_total 0`,
	}
	passing.want(t, append(both,
		`refusals_total{problem="validation-failed"} 1`,
		`request_duration_seconds_count{method="GET",route="/v1/carts/{cart_id}",status="2xx"} 1`,
		`request_duration_seconds_count{method="HEAD",route="/v1/carts/{cart_id}",status="2xx"} 1`,
		`request_duration_seconds_count{method="PUT",route="/v1/carts/{cart_id}/discount-codes/{code}",status="2xx"} 1`,
	)...)
	metrics.want(t, append(both[1:],
		`refusals_total{problem="cart-not-found"} 2`,
		`refusals_total{problem="validation-failed"} 2`,
		`request_duration_seconds_count{method="GET",route="/v1/carts/{cart_id}",status="2xx"} 2`,
	)...)
	for _, made := range []string{"SPRING", "nobody", "nothing", c.ID} {
		if strings.Contains(metrics.text()+passing.text(), made) {
			t.Errorf("request data %q leaked into the metrics", made)
		}
	}
}

// A panic is counted, and its request no longer counts as in flight.
func TestMetricsOfPanics(t *testing.T) {
	metrics, option := withMetrics()
	o := Options{Forwarder: owners{panics}}
	option(&o, nil)
	New(o).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA", nil))
	metrics.want(t, `panics_total 1`, `requests_in_flight 0`, `refusals_total{problem="internal-error"} 1`,
		`request_duration_seconds_count{method="GET",route="/v1/carts/{cart_id}",status="5xx"} 1`)
}

// An event stream is measured once, when it starts.
func TestMetricsOfStreams(t *testing.T) {
	metrics, option := withMetrics()
	s := open(t, dev, option)
	c := s.create(`{"currency":"EUR"}`)
	server := s.serve()
	events := follow(t, server.URL+c.path+"/events")
	events.wantRetry()
	began := []string{
		`request_duration_seconds_count{method="GET",route="/v1/carts/{cart_id}/events",status="2xx"} 1`,
		`requests_in_flight 0`,
	}
	metrics.want(t, began...)
	events.end()
	server.Close() // waits until the stream's handler has returned
	metrics.want(t, began...)
}

// logging returns a buffer and an option that sends a handler's logs to it, at all levels. The argument selects the
// requests to log.
func logging(what Logged) (*bytes.Buffer, func(*Options, *cart.Options)) {
	b := new(bytes.Buffer)
	log := slog.New(slog.NewJSONHandler(b, &slog.HandlerOptions{Level: slog.LevelDebug - 4}))
	return b, func(o *Options, _ *cart.Options) { o.Logged, o.Logger = what, log }
}

// TestLog checks which requests each Logged setting logs, and at which level.
func TestLog(t *testing.T) {
	const path = "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA"
	after := func(d time.Duration, status int) http.RoundTripper {
		return roundTrip(func(*http.Request) (*http.Response, error) {
			time.Sleep(d)
			return &http.Response{StatusCode: status, Header: http.Header{}, Body: http.NoBody}, nil
		})
	}
	for name, test := range map[string]struct {
		owner     http.RoundTripper
		all, some string // expected level with LogAll and LogFailures; empty if not logged
	}{
		"quick":    {after(0, 200), "INFO", ""},
		"rejected": {after(0, 404), "INFO", ""},
		"failed":   {after(0, 503), "WARN", "WARN"},
		"late":     {after(slowRequest, 200), "INFO", "INFO"},
	} {
		synctest.Test(t, func(t *testing.T) {
			for what, level := range map[Logged]string{LogAll: test.all, LogFailures: test.some, LogNothing: ""} {
				lines, option := logging(what)
				o := Options{Forwarder: owners{test.owner}, Timeout: 5 * time.Second}
				option(&o, nil)
				r := httptest.NewRequest("PUT", path+"/discount-codes/SPRING", nil)
				r.Header.Set("X-Request-Id", "mine")
				New(o).ServeHTTP(httptest.NewRecorder(), r)
				if level == "" {
					if lines.Len() > 0 {
						t.Errorf("%s, %d: logged %s", name, what, lines)
					}
					continue
				}
				for _, part := range []string{
					`"level":"` + level + `"`, `"request_id":"mine"`, `"method":"PUT"`, `"route":"/v1/carts/{cart_id}/discount-codes/{code}"`,
					`"cart":"AAAAAAAAAAAAAAAAAAAAAA"`, `"client":"192.0.2.1"`, `"status":`, `"bytes":0`, `"seconds":`,
				} {
					if strings.Count(lines.String(), part) != 1 || strings.Count(lines.String(), "\n") != 1 {
						t.Errorf("%s, %d: no line with %s: %s", name, what, part, lines)
					}
				}
			}
		})
	}
}

// Client data never appears in logs at any level or in traces, whichever part of the request carries it.
func TestLogsContainNoSecrets(t *testing.T) {
	lines, option := logging(LogAll)
	spans := tracetest.NewInMemoryExporter()
	tracer := trace.NewTracerProvider(trace.WithSyncer(spans))
	s := open(t, option, func(o *Options, _ *cart.Options) { o.Tracer = tracer })
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	var ticket client.Ticket
	s.do("POST", c.path+"/events/tickets", "", "Cart-Token", c.token).want(http.StatusCreated).decode(&ticket)

	shops := []*shop{s}
	for _, o := range []http.RoundTripper{&handlerOwner{Handler: s.handler}, unreachable, panics} {
		other := *s
		options := Options{Service: s.service, Forwarder: owners{o}, Tracer: tracer}
		option(&options, nil)
		other.handler = New(options)
		shops = append(shops, &other)
	}
	const secret = "sesame"
	headers := []string{"Cart-Token", c.token}
	for _, name := range []string{
		"Authorization", "Cookie", "Idempotency-Key", "If-Match", "If-None-Match", "Last-Event-ID", "Referer", "User-Agent", "Traceparent",
		"Tracestate", "Baggage", "X-Forwarded-For",
	} {
		headers = append(headers, name, secret)
	}
	for _, s := range shops {
		for _, r := range [][3]string{
			{"PUT", c.path + "/discount-codes/" + secret, ""},
			{"DELETE", c.path + "/discount-codes/" + secret, ""},
			{"PATCH", c.path, `{"email":"ada@` + secret + `.example","note":"` + secret + `","metadata":{"` + secret + `":"` + secret + `"}}`},
			{"POST", c.path + "/line-items", `{"sku":"` + secret + `","options":{"` + secret + `":"` + secret + `"}}`},
			{"POST", c.path + "/line-items", `{"` + secret},
			{"POST", c.path + "/operations", `{"operations":[{"type":"` + secret + `"}]}`},
			{"PATCH", c.path + "/line-items/" + secret, `{"quantity":1}`},
			{"GET", c.path + "?ticket=" + ticket.Ticket + "&token=" + c.token + "&" + secret, ""},
			{"HEAD", c.path + "/events?ticket=" + ticket.Ticket, ""},
			{"GET", c.path + "/" + secret, ""},
			{"GET", "/v1/carts/" + secret, ""},
			{"GET", "/v1/carts/" + c.token, ""},
			{"GET", "/" + secret, ""},
			{strings.ToUpper(secret), c.path, ""},
		} {
			s.do(r[0], r[1], r[2], headers...)
			s.do(r[0], r[1], r[2], "Cart-Token", c.token)
			s.do(r[0], r[1], r[2], "Cart-Context", secret)
		}
	}
	output := lines.String()
	for _, part := range []string{`"msg":"request"`, `"msg":"request failed"`, `"msg":"forwarding to an owner failed"`} {
		if !strings.Contains(output, part) {
			t.Errorf("nothing was logged with %s", part)
		}
	}
	for _, span := range spans.GetSpans() {
		output += span.Name + span.Status.Description + span.SpanContext.TraceState().String()
		for _, a := range span.Attributes {
			output += a.Value.String() + "\n"
		}
	}
	for _, hidden := range []string{secret, strings.ToUpper(secret), c.token, ticket.Ticket} {
		if i := strings.Index(output, hidden); i >= 0 {
			t.Errorf("%s leaked: …%s…", hidden, output[max(0, i-200):min(len(output), i+100)])
		}
	}
}
