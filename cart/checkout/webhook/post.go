package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/httppool"
)

const (
	responseTimeout = 15 * time.Second
	maxResponse     = 64 << 10 // bytes read of a response's header, and likewise of its body
)

var errNoResponse = fmt.Errorf("no response within %v", responseTimeout)

func newClient(dial func(ctx context.Context, network, address string) (net.Conn, error)) *http.Client {
	newPool := func() *http.Transport {
		return &http.Transport{
			Proxy:                  http.ProxyFromEnvironment,
			DialContext:            dial,
			TLSHandshakeTimeout:    responseTimeout,
			MaxIdleConnsPerHost:    maxInFlight,
			IdleConnTimeout:        time.Minute,
			MaxResponseHeaderBytes: maxResponse,
			ForceAttemptHTTP2:      true,
			HTTP2:                  &http.HTTP2Config{SendPingTimeout: responseTimeout}, // without pings, all attempts could share a dead connection
		}
	}
	return &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     httppool.New(newPool),
	}
}

// post makes one attempt to deliver an event, and returns the response's body. Its errors omit the URL, which may contain a token.
func (s *Sender) post(ctx context.Context, e sqlledger.Event) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, responseTimeout, errNoResponse)
	defer cancel()
	request, err := s.request(ctx, e)
	if err != nil {
		return nil, withoutURL(err)
	}
	response, err := s.client.Do(request)
	if err != nil {
		return nil, withoutURL(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxResponse)) // the status decides, even if the body is cut off
	if response.StatusCode/100 != 2 {
		return nil, statusError{response.StatusCode, response.Header.Get("Retry-After")}
	}
	return body, nil
}

func (s *Sender) request(ctx context.Context, e sqlledger.Event) (*http.Request, error) {
	data, err := e.Data(s.opts.Render)
	if err != nil {
		return nil, err
	}
	body := fmt.Appendf(nil, `{"type":%q,"timestamp":%q,"data":%s}`, e.Type, e.At.UTC().Format(time.RFC3339Nano), bytes.TrimSpace(data))
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.opts.URL, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	timestamp := strconv.FormatInt(s.opts.Now().Unix(), 10)
	request.Header = http.Header{
		"Content-Type":      {"application/json"},
		"User-Agent":        {"cartd"},
		"Webhook-Id":        {e.ID},
		"Webhook-Timestamp": {timestamp},
		"Webhook-Signature": {s.opts.Secrets().sign(e.ID, timestamp, body)},
		"Idempotency-Key":   nil, // not sent, but lets net/http retry if the receiver has just closed an idle connection
	}
	return request, nil
}

func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
