package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// idleTimeout is how long an attempt may go without receiving data. A working node responds within 3 s, after at
	// most 5 s in its overload queue. A node that lost power never responds.
	idleTimeout = 10 * time.Second
	// shopTimeout replaces idleTimeout if the node may wait for the shop's endpoints, which can take 25 s.
	shopTimeout = 30 * time.Second
	// maxResponseSize is the maximum size of a response body, in bytes. A cart of 10,000 lines is smaller.
	maxResponseSize = 64 << 20
)

// exchange makes one attempt at r and reads the response body, unless the response is an event stream. If the error was
// caused by a response, that response is returned too.
func (s sender) exchange(r *http.Request) (*http.Response, []byte, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	timeout := idleTimeout
	if waitsForShop(r) {
		timeout = shopTimeout
	}
	idle := time.AfterFunc(timeout, func() { cancel(errIdleTimeout) })
	defer idle.Stop()
	response, err := s.doer().Do(r.WithContext(ctx))
	if err == nil && isStream(response) {
		response.Body = stream{response.Body, cancel}
		return response, nil, nil
	}
	defer cancel(nil)
	var body []byte
	if err == nil {
		defer response.Body.Close()
		body, err = io.ReadAll(io.LimitReader(idleReader{response.Body, idle, timeout}, maxResponseSize+1))
	}
	switch {
	case err != nil && errors.Is(context.Cause(ctx), errIdleTimeout):
		return nil, nil, fmt.Errorf("%s %s: %w for %v", r.Method, r.URL.Redacted(), errIdleTimeout, timeout)
	case err != nil:
		return nil, nil, err
	case len(body) > maxResponseSize:
		return response, nil, fmt.Errorf("%s: response body exceeds %d bytes", response.Status, maxResponseSize)
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, body, responseError(r, response, body)
}

// waitsForShop reports whether the node may wait for the shop's quote or payment endpoint before it responds to r.
func waitsForShop(r *http.Request) bool {
	return r.Method == http.MethodPost && slices.Contains([]string{"quote", "checkout", "pay", "settle"}, path.Base(r.URL.Path))
}

var errIdleTimeout = errors.New("no data received")

// idleReader resets an idle timer on every read, so that a slow response does not time out while data is still
// arriving.
type idleReader struct {
	io.Reader
	timer   *time.Timer
	timeout time.Duration
}

func (h idleReader) Read(p []byte) (int, error) {
	h.timer.Reset(h.timeout)
	return h.Reader.Read(p)
}

// stream is the body of an event stream, which outlives exchange. Closing it cancels the request's context.
type stream struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
}

func (s stream) Close() error {
	defer s.cancel(nil)
	return s.ReadCloser.Close()
}

// responseError classifies a response. It returns nil if a node handled the request successfully, a *Problem if a node
// rejected it, and another error if the response came from an intermediary such as a proxy.
func responseError(r *http.Request, response *http.Response, body []byte) error {
	status, kind := response.StatusCode, response.Header.Get("Content-Type")
	if err := redirectError(r, response); err != nil {
		return err
	}
	switch {
	case status == http.StatusNoContent, status == http.StatusNotModified:
		return nil
	case status >= 200 && status < 300:
		if r.Method == http.MethodHead || strings.Contains(kind, "yaml") || bytes.HasPrefix(body, []byte("{")) {
			return nil
		}
	default:
		p := new(Problem)
		if json.Unmarshal(body, p) == nil && strings.HasPrefix(p.Type, problemPrefix) {
			return p
		}
	}
	text := bytes.Join(bytes.Fields(body[:min(len(body), 1000)]), []byte(" "))
	if later := response.Header.Get("Retry-After"); later != "" {
		return fmt.Errorf("%s, Retry-After %.50q: not a cartd response: %.200q", response.Status, later, text)
	}
	return fmt.Errorf("%s: not a cartd response: %.200q", response.Status, text)
}

// isTransient reports whether a failed attempt is worth retrying. That is the case for network errors other than
// certificate errors, for 429, and for the statuses that load balancers return when they cannot reach a node.
func isTransient(response *http.Response, err error) bool {
	if response == nil {
		var certErr *tls.CertificateVerificationError
		return !errors.As(err, &certErr)
	}
	switch status := response.StatusCode; status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	default:
		return status >= 520 && status <= 530 // Cloudflare's statuses for an unreachable origin
	}
}

// retryAfter returns the delay in the response's Retry-After header, and reports whether the header is present and
// valid. A date is interpreted relative to the response's Date header, because the server's clock may be wrong.
func retryAfter(response *http.Response) (time.Duration, bool) {
	if response == nil {
		return 0, false
	}
	value := response.Header.Get("Retry-After")
	seconds, err := strconv.ParseUint(value, 10, 33) // 33 bits of seconds is 272 years, which fits in a Duration
	if err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second, true
	}
	at, err := http.ParseTime(value)
	if err != nil {
		return 0, false
	}
	now, err := http.ParseTime(response.Header.Get("Date"))
	if err != nil {
		now = time.Now()
	}
	return max(0, at.Sub(now)), true
}
