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
	"strconv"
	"strings"
	"time"
)

const (
	// longestSilence ends an attempt. A node answers within 3 s, and one that lost its power never does.
	idleTimeout = 10 * time.Second
	// maxAnswer caps what is read of an answer, in bytes: a cart of 10,000 lines stays below.
	maxResponseSize = 64 << 20
	// problems begins the type of each problem of cartd; its name follows.
	problemPrefix = "/problems/"
)

// exchange sends a request once and reads the answer, unless that is a stream of events. With an error it returns the
// answer that it is from, if there was one.
func (s *Session) exchange(r *http.Request) (*http.Response, []byte, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	idle := time.AfterFunc(idleTimeout, func() { cancel(errIdleTimeout) })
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
		body, err = io.ReadAll(io.LimitReader(idleReader{response.Body, idle, idleTimeout}, maxResponseSize+1))
	}
	switch {
	case err != nil && errors.Is(context.Cause(ctx), errIdleTimeout):
		return nil, nil, fmt.Errorf("%s %s: %w", r.Method, r.URL.Redacted(), errIdleTimeout)
	case err != nil:
		return nil, nil, err
	case len(body) > maxResponseSize:
		return response, nil, fmt.Errorf("%s: response body exceeds %d bytes", response.Status, maxResponseSize)
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, body, responseError(r, response, body)
}

var errIdleTimeout = fmt.Errorf("no data received for %v", idleTimeout)

// heard is a body that puts off the end of an attempt as long as something comes.
type idleReader struct {
	io.Reader
	timer   *time.Timer
	timeout time.Duration
}

func (h idleReader) Read(p []byte) (int, error) {
	h.timer.Reset(h.timeout)
	return h.Reader.Read(p)
}

// stream is the body of an answer that goes on after its attempt.
type stream struct {
	io.ReadCloser
	cancel context.CancelCauseFunc
}

func (s stream) Close() error {
	defer s.cancel(nil)
	return s.ReadCloser.Close()
}

// judge returns nil where a node did what a request asks, its *Problem where it refused, and another error where no node
// has answered, but something on the way to it.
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

// passing reports whether what went wrong may pass by itself: there was no answer, or one that balancers give while they reach
// no node, or too many clients.
func isTransient(response *http.Response, err error) bool {
	if response == nil {
		var certErr *tls.CertificateVerificationError
		return !errors.As(err, &certErr)
	}
	switch status := response.StatusCode; status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	default:
		return status >= 520 && status <= 530 // those of Cloudflare, for a server that it does not reach
	}
}

// retryAfter returns how long an answer asks to wait, and whether it does: for so many seconds, or until a date. That is by
// the clock of who says so, which need not be right.
func retryAfter(response *http.Response) (time.Duration, bool) {
	if response == nil {
		return 0, false
	}
	value := response.Header.Get("Retry-After")
	seconds, err := strconv.ParseUint(value, 10, 33) // 272 years, as a Duration has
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

// problemOf returns the name of the problem that an error is, or nothing.
func problemName(err error) string {
	var p *Problem
	if !errors.As(err, &p) {
		return ""
	}
	return strings.TrimPrefix(p.Type, problemPrefix)
}

// Error says what was refused and why.
func (p *Problem) Error() string {
	return "cartd: " + strings.TrimPrefix(p.Type, problemPrefix) + ": " + p.Detail
}
