package cartclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"
)

// Errors in [Response.Err] that a retry cannot fix.
var (
	ErrInvalidRequest = errors.New("invalid request")
	ErrTooLarge       = errors.New("response body too large")
)

// Client sends single attempts. It is safe for concurrent use.
type Client struct {
	HTTP    *http.Client
	Header  http.Header   // added to every request; may be nil
	Timeout time.Duration // limit for one attempt, including reading the body
	MaxBody int64         // limit for a response body, in bytes

	// AllowResend lets net/http silently resend a request if a reused connection turns out to be closed. Leave it false if every
	// attempt must be counted.
	AllowResend bool
}

// NoRedirects returns an HTTP client that does not follow redirects. Following one would send a second request that the caller
// does not see, and could turn a POST into a GET.
func NoRedirects(transport http.RoundTripper) *http.Client {
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// SetHeaders copies header to r. That includes Host, which net/http ignores in r.Header.
func SetHeaders(r *http.Request, header http.Header) {
	maps.Copy(r.Header, header)
	r.Host = cmp.Or(header.Get("Host"), r.Host)
}

// Request is a request to the cart API. Headers with empty values are not sent.
type Request struct {
	Method, Path string
	Body         string // JSON, or empty
	Token        string // Cart-Token header
	Context      string // Cart-Context header
	Key          string // Idempotency-Key header
	Durability   string // Cart-Durability header

	// DiscardBody reads the body of a 2xx response to its end without keeping it.
	DiscardBody bool
}

// Response is the result of one attempt.
type Response struct {
	// Err is nil if a complete response arrived, whatever its status. Otherwise it matches [ErrInvalidRequest] or [ErrTooLarge],
	// or is a network error that [Response.Failure] classifies.
	Err error
	// Connected reports whether the transport obtained a connection. If it did not, the server cannot have seen the request.
	Connected bool

	Status int // 0 if no response header arrived
	Header http.Header
	Body   []byte
}

// Send sends req once to the server at baseURL and reads the whole response.
func (c *Client) Send(ctx context.Context, baseURL string, req Request) (resp Response) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	httpReq, err := c.newRequest(ctx, baseURL, req)
	if err != nil {
		return Response{Err: fmt.Errorf("%w: %w", ErrInvalidRequest, err)}
	}
	httpResp, err := c.HTTP.Do(httpReq)
	if err != nil {
		return Response{Err: err, Connected: connected.Load()}
	}
	defer httpResp.Body.Close()

	resp = Response{Connected: connected.Load(), Status: httpResp.StatusCode, Header: httpResp.Header}
	body := &io.LimitedReader{R: httpResp.Body, N: c.MaxBody + 1}
	if req.DiscardBody && resp.Success() {
		_, resp.Err = io.Copy(io.Discard, body)
	} else {
		resp.Body, resp.Err = io.ReadAll(body)
	}
	if resp.Err == nil && body.N == 0 {
		resp.Err = fmt.Errorf("%w: longer than %d bytes", ErrTooLarge, c.MaxBody)
	}
	return resp
}

func (c *Client) newRequest(ctx context.Context, baseURL string, req Request) (*http.Request, error) {
	var body io.Reader = strings.NewReader(req.Body)
	if !c.AllowResend {
		body = io.NopCloser(body) // net/http resends only requests whose body it can rewind, so wrap even an empty body
	}
	r, err := http.NewRequestWithContext(ctx, req.Method, baseURL+req.Path, body)
	if err != nil {
		return nil, err
	}
	r.ContentLength = int64(len(req.Body))
	SetHeaders(r, c.Header)
	if req.Body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	set := func(name, value string) {
		if value != "" {
			r.Header.Set(name, value)
		}
	}
	set("Cart-Token", req.Token)
	set("Cart-Context", req.Context)
	set("Idempotency-Key", req.Key)
	set("Cart-Durability", req.Durability)
	return r, nil
}
