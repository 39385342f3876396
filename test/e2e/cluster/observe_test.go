//go:build e2e

package cluster

import (
	"encoding/hex"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	collect "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"cartd/internal/node"
	"cartd/internal/node/metrics"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// fakeCollector receives spans by OTLP over HTTP.
type fakeCollector struct {
	*httptest.Server
	mu        sync.Mutex
	spans     []*otlp.Span
	resources []string // resource attributes as name=value
}

// startCollector starts a collector that accepts only requests whose Key header equals key.
func startCollector(t *testing.T, key string) *fakeCollector {
	c := new(fakeCollector)
	c.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		var q collect.ExportTraceServiceRequest
		if err != nil || proto.Unmarshal(body, &q) != nil || r.URL.Path != "/v1/traces" || r.Header.Get("Key") != key {
			http.Error(w, "no", http.StatusBadRequest)
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, resource := range q.ResourceSpans {
			for _, a := range resource.Resource.Attributes {
				c.resources = append(c.resources, a.Key+"="+a.Value.GetStringValue())
			}
			for _, scope := range resource.ScopeSpans {
				c.spans = append(c.spans, scope.Spans...)
			}
		}
	}))
	t.Cleanup(c.Close)
	return c
}

// trace returns a trace's spans by id, and the number of spans with each name.
func (c *fakeCollector) trace(id string) (spans map[string]*otlp.Span, names map[string]int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	spans, names = make(map[string]*otlp.Span), make(map[string]int)
	for _, s := range c.spans {
		if hex.EncodeToString(s.TraceId) == id {
			spans[hex.EncodeToString(s.SpanId)] = s
			names[s.Name]++
		}
	}
	return spans, names
}

// TestTrace checks that a forwarded write produces one trace, from the caller's span to the SQL statement that saves
// the write.
func TestTrace(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "key=sesame")
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "50")
	collector := startCollector(t, "sesame")
	key, url := strings.TrimSpace(harness.Keygen(t)), pgtest.New(t)
	var nodes []*harness.Member
	for range 3 {
		nodes = append(nodes, harness.StartMember(t, key, nodes, "--database-url", url, "--replicas", "2", "--otlp-endpoint", collector.URL))
	}
	for _, m := range nodes {
		harness.Await(t, "the slots are placed", func() bool {
			doc := m.Debug()
			return doc.Linked == 2 && doc.Slots.Sites == 3 && doc.Slots.Held == 0 && doc.Ready
		})
	}
	path := nodes[0].Create(1)
	var nonOwner *harness.Member
	for _, m := range nodes {
		m.Must("GET", path, "")
		if m.Debug().Forwards.Forwarded > 0 {
			nonOwner = m
		}
		harness.Await(t, "the cart is saved", func() bool { return m.Debug().Carts.Unsaved == 0 }) // otherwise the next write would be saved together with the creation
	}
	if nonOwner == nil {
		t.Fatal("all nodes own the cart")
	}
	const trace, caller = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
	if a := nonOwner.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`, "Traceparent", "00-"+trace+"-"+caller+"-01"); a.Status != http.StatusOK {
		t.Fatalf("got %d %s, want 200", a.Status, a.Body)
	}
	const counted = `request_duration_seconds_count{method="POST",route="/v1/carts/{cart_id}/line-items",status="2xx"} 1`
	for _, m := range nodes {
		page := m.Get("/metrics")
		if strings.Contains(page, metrics.HTTPPrefix+counted) != (m == nonOwner) || strings.Contains(page, metrics.PeerPrefix+counted) != (m == nodes[0]) {
			t.Errorf("want the request counted once as a client request and once as a forwarded request:\n%s", page)
		}
	}
	const request = "POST /v1/carts/{cart_id}/line-items"
	harness.Await(t, "the trace is complete", func() bool {
		_, names := collector.trace(trace)
		return names[request] == 3 && names["await durability"] == 1 && names["commit"] == 1 && names["INSERT"] > 0
	})
	spans, names := collector.trace(trace)
	for _, s := range spans {
		parent := hex.EncodeToString(s.ParentSpanId)
		above := spans[parent]
		if above == nil && parent != caller {
			t.Errorf("span %s has no parent; spans: %v", s.Name, names)
		}
		if s.Name == "INSERT" && above.GetName() == "INSERT" {
			continue // a connection prepares the statement at its first use, in a span of the same name
		}
		if want := map[string]string{"await durability": request, "commit": "await durability", "INSERT": "commit"}[s.Name]; want != "" && above.GetName() != want {
			t.Errorf("span %s has parent %q, want %s", s.Name, above.GetName(), want)
		}
	}
}

// TestOpenTelemetryVariables checks that a node starts and exports traces even with invalid OTEL_ variables, and logs
// the ones that it ignores.
func TestOpenTelemetryVariables(t *testing.T) {
	certificate, _ := filetest.WriteCertificate(t, t.TempDir(), "collector")
	for _, test := range []struct{ variable, resource, logged string }{
		{"OTEL_RESOURCE_ATTRIBUTES=team=shop,", "team=shop", "OTEL_RESOURCE_ATTRIBUTES"},
		{"OTEL_RESOURCE_ATTRIBUTES=secret,tier=50%25, zone = b", "tier=50% zone=b", "missing value"},
		{"OTEL_RESOURCE_ATTRIBUTES=,", "service.name=cartd", "OTEL_RESOURCE_ATTRIBUTES"},
		{"OTEL_SERVICE_NAME=carts", "service.name=carts", ""},
		{"OTEL_EXPORTER_OTLP_CERTIFICATE=" + certificate, "", ""},
		{"OTEL_EXPORTER_OTLP_CERTIFICATE=./none", "", "./none"},
		{"OTEL_EXPORTER_OTLP_HEADERS=secret", "", "parse headers"},
		{"OTEL_EXPORTER_OTLP_TIMEOUT=5s", "", "OTEL_EXPORTER_OTLP_TIMEOUT: parse duration"},
		{"OTEL_TRACES_SAMPLER=secret", "", "unsupported sampler"},
		{"OTEL_BSP_SCHEDULE_DELAY=0", "", "OTEL_BSP_"},
		{"OTEL_BSP_MAX_QUEUE_SIZE=-1", "", "OTEL_BSP_"},
		{"OTEL_BSP_MAX_QUEUE_SIZE=99999999999999", "", "OTEL_BSP_"},
		{"OTEL_BSP_MAX_EXPORT_BATCH_SIZE=-1", "", "OTEL_BSP_"},
		{"OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT=-7", "", ""},
	} {
		t.Run(test.variable, func(t *testing.T) {
			name, value, _ := strings.Cut(test.variable, "=")
			t.Setenv(name, value)
			collector, output := startCollector(t, ""), new(harness.LogBuffer)
			const free = "127.0.0.1:0"
			c := harness.ServeConfig(t, "--otlp-endpoint", collector.URL, "--listen", free, "--admin-listen", free, "--data-dir", t.TempDir())
			n, err := node.Start(t.Context(), c, slog.New(slog.NewJSONHandler(output, nil)))
			if err != nil {
				t.Fatal(err)
			}
			response, err := http.Get("http://" + n.Addr().String() + "/v1/carts/x")
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if err := n.Stop(); err != nil { // flushes the spans
				t.Error(err)
			}
			collector.mu.Lock()
			defer collector.mu.Unlock()
			if len(collector.spans) == 0 {
				t.Error("the collector received no spans")
			}
			for want := range strings.FieldsSeq(test.resource) {
				if !slices.Contains(collector.resources, want) {
					t.Errorf("resource attribute %s is missing from %q", want, collector.resources)
				}
			}
			if lines := output.String(); !strings.Contains(lines, test.logged) || strings.Count(lines, "OpenTelemetry") != min(len(test.logged), 1) || strings.Contains(lines, "secret") {
				t.Errorf("unexpected log: %s", lines)
			}
		})
	}
}

// TestCollectorUnavailable checks that a hanging or unreachable collector does not affect requests, and delays shutdown
// only briefly.
func TestCollectorUnavailable(t *testing.T) {
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	database := pgtest.New(t)
	before := goleak.IgnoreCurrent()
	hang := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		<-r.Context().Done()
	}))
	gone := httptest.NewServer(nil)
	gone.Close()
	for name, url := range map[string]string{"hangs": hang.URL, "gone": gone.URL} {
		m := harness.StartMember(t, strings.TrimSpace(harness.Keygen(t)), nil, "--database-url", database, "--otlp-endpoint", url)
		path := m.Create(1)
		for range 20 {
			m.Add(path)
		}
		if name == "gone" {
			harness.Await(t, "the export failure is logged", func() bool { return strings.Contains(m.Logs.String(), "dropping traces") })
		}
		m.Halt()
		if output := m.Logs.String(); strings.Count(output, "dropping traces") != 1 {
			t.Errorf("%s: want exactly one log line about the export failure:\n%s", name, output)
		}
	}
	hang.Close()
	http.DefaultClient.CloseIdleConnections()
	goleak.VerifyNone(t, before)
}
