package backend

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"cartd/cart/quote"
	"cartd/internal/base/httppool"
)

// Limits on a response, in bytes.
const (
	maxBody   = 1 << 20 // after decompression
	maxHeader = 64 << 10
)

// Options configures the client of one endpoint. URL and Secrets are required.
type Options struct {
	URL     string          // may contain a secret; never log it
	Secrets func() [][]byte // called for each request, which is signed with all of them
	Timeout time.Duration   // for a request, including its response's body; [quote.DefaultTimeout] if zero
	Logger  *slog.Logger
	Dial    func(ctx context.Context, network, address string) (net.Conn, error) // replaces the real network

	// KeepLimits makes a [Catalog] keep the sales limit of a cached item that the shop no longer lists.
	KeepLimits bool

	// QuoteConcurrency fixes how many display quotes [Quotes] may have in flight. If it is zero, the limit adapts.
	QuoteConcurrency int
}

// endpoint sends signed requests to one URL.
type endpoint struct {
	monitor
	opts           Options
	timeoutSetting string       // follows the timeout in messages
	client         *http.Client // may send a request twice, if the shop closes a reused connection
	onceClient     *http.Client // never repeats a request
}

// newEndpoint returns an endpoint with at most conns connections in each pool. Its name appears in logs and spans.
func newEndpoint(name string, o Options, conns int) *endpoint {
	o.Timeout = cmp.Or(o.Timeout, quote.DefaultTimeout)
	if o.Dial == nil {
		o.Dial = (&net.Dialer{Timeout: o.Timeout}).DialContext // a dial outlives its request, so it needs its own limit
	}
	newPool := func() *http.Transport {
		return &http.Transport{
			Proxy:                  http.ProxyFromEnvironment,
			DialContext:            o.Dial,
			TLSHandshakeTimeout:    o.Timeout,
			MaxConnsPerHost:        conns,
			MaxIdleConnsPerHost:    conns,
			IdleConnTimeout:        time.Minute,
			MaxResponseHeaderBytes: maxHeader,
			ForceAttemptHTTP2:      true,
			// Without pings, all requests could share a dead connection.
			HTTP2: &http.HTTP2Config{SendPingTimeout: 15 * time.Second, PingTimeout: o.Timeout},
		}
	}
	// net/http repeats a request only on a reused connection or with HTTP/2. A new connection for each request also cannot be one
	// that the shop is closing for being idle.
	singleUse := newPool()
	singleUse.DisableKeepAlives, singleUse.ForceAttemptHTTP2, singleUse.HTTP2 = true, false, nil
	singleUse.Protocols = new(http.Protocols)
	singleUse.Protocols.SetHTTP1(true)
	e := &endpoint{opts: o, timeoutSetting: " (--quote-timeout)", client: newClient(httppool.New(newPool)), onceClient: newClient(singleUse)}
	e.name, e.log = name, cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return e
}

// newClient returns a client that follows no redirect.
func newClient(transport http.RoundTripper) *http.Client {
	return &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, Transport: transport}
}

// call posts body, passes the response's body to decode, and records the outcome. If ctx is canceled first, it records
// nothing and returns the context's error, because the shop is not at fault.
func (e *endpoint) call(ctx context.Context, body []byte, decode func([]byte) *Error, attrs ...attribute.KeyValue) error {
	return e.callWith(ctx, e.client, body, decode, attrs...)
}

// callWith is like call, with the given client.
func (e *endpoint) callWith(ctx context.Context, client *http.Client, body []byte, decode func([]byte) *Error, attrs ...attribute.KeyValue) error {
	ctx, span := trace.SpanFromContext(ctx).TracerProvider().Tracer("cartd/backend").Start(ctx, "shop "+e.name,
		trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attrs...))
	defer span.End()
	began := time.Now()
	response, failure := e.post(ctx, client, body)
	switch {
	case failure == nil:
		failure = decode(response)
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	}
	e.record(time.Since(began), failure)
	if failure == nil {
		return nil
	}
	span.SetAttributes(semconv.ErrorTypeKey.String(failure.Cause.String()))
	span.SetStatus(codes.Error, "")
	return failure
}

func (e *endpoint) post(ctx context.Context, client *http.Client, body []byte) ([]byte, *Error) {
	ctx, cancel := context.WithTimeout(ctx, e.opts.Timeout)
	defer cancel()
	request, err := e.request(ctx, body)
	if err != nil {
		return nil, e.transportError(ctx, err)
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, e.transportError(ctx, err)
	}
	defer response.Body.Close()
	trace.SpanFromContext(ctx).SetAttributes(semconv.HTTPResponseStatusCode(response.StatusCode))
	if failure := checkStatus(response.StatusCode); failure != nil {
		failure.StatusCode = response.StatusCode
		return nil, failure
	}
	data, err := io.ReadAll(io.LimitReader(response.Body, maxBody+1))
	switch {
	case err != nil:
		return nil, e.transportError(ctx, err)
	case len(data) > maxBody:
		return nil, errorf(TooLarge, "the response is larger than %d MiB", maxBody>>20)
	}
	return data, nil
}

func (e *endpoint) request(ctx context.Context, body []byte) (*http.Request, error) {
	id, now := "msg_"+rand.Text(), time.Now()
	var signatures []string
	for _, secret := range e.opts.Secrets() {
		signer, err := standardwebhooks.NewWebhookRaw(secret)
		if err != nil {
			return nil, err
		}
		signature, err := signer.Sign(id, now, body)
		if err != nil {
			return nil, err
		}
		signatures = append(signatures, signature)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.opts.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{
		"Accept":            {"application/json"},
		"Content-Type":      {"application/json"},
		"User-Agent":        {"cartd"},
		"Webhook-Id":        {id},
		"Webhook-Timestamp": {strconv.FormatInt(now.Unix(), 10)},
		"Webhook-Signature": {strings.Join(signatures, " ")},
		"Idempotency-Key":   nil, // not sent, but lets net/http retry if the shop has just closed an idle connection
	}
	propagation.TraceContext{}.Inject(ctx, propagation.HeaderCarrier(request.Header))
	return request, nil
}

// checkStatus returns an error unless code is a success. The error omits the response's body and Location, which may
// contain personal data or a secret.
func checkStatus(code int) *Error {
	switch {
	case code/100 == 2:
		return nil
	case code/100 == 3:
		return errorf(Redirect, "the endpoint redirects with status %d; configure the final URL, and exempt it from any login", code)
	case code == http.StatusUnauthorized || code == http.StatusForbidden:
		return errorf(Status, "the endpoint returned status %d; check that it has the secret of --webhook-secret-file, and that the clocks agree", code)
	}
	return errorf(Status, "the endpoint returned status %d", code)
}

// transportError classifies an error of the request with context ctx. The result omits the URL.
func (e *endpoint) transportError(ctx context.Context, err error) *Error {
	if ctx.Err() != nil {
		return e.timeoutError()
	}
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err
	}
	return errorf(Connection, "the connection failed: %v", err)
}

func (e *endpoint) timeoutError() *Error {
	return errorf(Timeout, "no complete response within %v%s", e.opts.Timeout, e.timeoutSetting)
}
