package launch

import (
	"context"
	"io"
	"net/http"
	"sync"

	"cartd/api/client"
	"cartd/internal/cartload/cartclient"
)

// browserConnections is how many HTTP/1.1 connections a browser keeps to a host.
const browserConnections = 6

// browser holds the connections and the background requests of one visit.
type browser struct {
	transport   *http.Transport
	preflighted sync.Map // the URLs whose preflight is cached

	// Only the shopper's own goroutine uses these.
	background  sync.WaitGroup
	cancels     []context.CancelFunc
	closeStream context.CancelFunc
}

// openBrowser gives the shopper separate connections. The caller must call closeBrowser.
func (s *shopper) openBrowser() {
	s.browser = &browser{transport: s.servers.Transport(browserConnections), closeStream: func() {}}
	client := *s.route.client
	client.HTTP = cartclient.NoRedirects(s.browser)
	s.route.client = &client
}

func (s *shopper) closeBrowser() {
	for _, cancel := range s.browser.cancels {
		cancel()
	}
	s.browser.background.Wait()
	s.browser.transport.CloseIdleConnections()
}

// RoundTrip sends a preflight before the first request to each URL, if the request has an Origin.
func (b *browser) RoundTrip(r *http.Request) (*http.Response, error) {
	_, cached := b.preflighted.LoadOrStore(r.URL.String(), true)
	origin := r.Header.Get("Origin")
	if origin != "" && !cached {
		header := http.Header{"Origin": {origin}, "Access-Control-Request-Method": {r.Method}}
		preflight := &http.Request{Method: http.MethodOptions, URL: r.URL, Host: r.Host, Header: header}
		// Only the preflight's cost matters. The request itself reports an unreachable server.
		if response, err := b.transport.RoundTrip(preflight.WithContext(r.Context())); err == nil {
			drain(response)
		}
	}
	return b.transport.RoundTrip(r)
}

func drain(response *http.Response) {
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body) // a stream ends with an error when its page closes
}

// inBackground runs requests that the shopper does not wait for, until the browser closes. They use a copy of the shopper.
func (s *shopper) inBackground(ctx context.Context, send func(context.Context, *shopper)) context.CancelFunc {
	ctx, cancel := context.WithCancel(ctx)
	s.browser.cancels = append(s.browser.cancels, cancel)
	snapshot := *s
	s.browser.background.Go(func() { send(ctx, &snapshot) })
	return cancel
}

// follow replaces the browser's event stream with a new one.
func (s *shopper) follow(ctx context.Context) {
	s.browser.closeStream()
	s.browser.closeStream = s.inBackground(ctx, func(ctx context.Context, s *shopper) {
		opened := s.readStream(ctx)
		if !opened && ctx.Err() == nil {
			s.tally.count(&s.tally.result.Visits.FailedStreams)
		}
	})
}

// readStream reads the cart's events until ctx ends.
func (s *shopper) readStream(ctx context.Context) (opened bool) {
	var ticket client.Ticket
	if refused := s.do(ctx, stepPage, "POST", s.cart+"/events/tickets", nil, &ticket); refused != nil {
		return false
	}
	request, err := http.NewRequestWithContext(ctx, "GET", s.route.target()+s.cart+"/events?ticket="+ticket.Ticket, nil)
	if err != nil {
		return false
	}
	cartclient.SetHeaders(request, s.servers.Header())      // an API key exempts the generator's address from the limit on streams
	response, err := s.browser.transport.RoundTrip(request) // an EventSource sends no preflight
	if err != nil {
		return false
	}
	drain(response)
	return response.StatusCode == http.StatusOK
}
