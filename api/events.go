package api

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

const (
	eventStream = "text/event-stream"
	// heartbeat is after what silence a stream says that it is there.
	heartbeat = 15 * time.Second
	// eventTimeout is how long a client may take to make room for an event. It is longer than heartbeat: over HTTP/2 a
	// stream ends with its deadline, whether there is anything to write or not.
	eventTimeout = 30 * time.Second
	// minRetry and maxRetry are after what time a client comes back. Many that lose a node do not all do so at once.
	minRetry = time.Second
	maxRetry = 3 * time.Second
	// minStream and maxStream are after what time a stream ends, so that its client has to show again that it may follow:
	// a ticket that was seen in a URL is not good for ever.
	minStream = 50 * time.Minute
	maxStream = time.Hour
)

// endingWith has streams end with a context. That of their connections does not end when a node is told to stop: new ones
// would not come about then.
func cancelOnShutdown(running context.Context) MiddlewareFunc {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			defer context.AfterFunc(running, cancel)()
			next.ServeHTTP(w, r.WithContext(ctx))
		})
	}
}

// FollowCart sends the cart, and again whenever it has changed. It holds no state and no buffer while it waits: there
// may be very many.
func (s *Server) FollowCart(w http.ResponseWriter, r *http.Request, cartID CartID) {
	q, last, err := s.parseFollowRequest(w, r, cartID)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	follow := s.service.Follow
	if last != "" { // an EventSource gives up for good on any status but 200
		follow = s.service.Resume
	}
	follower, state, err := follow(context.WithoutCancel(r.Context()), q.Cart, q.Access, q.Context)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	defer follower.Close()
	t := s.newStream(w)
	if r.Method == http.MethodHead {
		return
	}
	retry := minRetry + rand.N(maxRetry-minRetry)
	open := t.write(fmt.Appendf(nil, "retry: %d\n\n", retry.Milliseconds()))
	if open && state != nil {
		open = t.sendCart("cart.snapshot", q.Cart, state, last)
	}
	end := time.Now().Add(minStream + rand.N(maxStream-minStream-heartbeat))
	if c := callerOf(w); c.jwt != "" && c.jwtExpiry.Before(end) {
		end = c.jwtExpiry
	}
	for open && time.Now().Before(end) {
		ctx, cancel := context.WithTimeout(r.Context(), min(heartbeat, time.Until(end)))
		state, err = follower.Next(ctx)
		cancel()
		switch {
		case err != nil || r.Context().Err() != nil:
			t.end(err)
			return
		case state == nil:
			open = t.write([]byte(":\n\n"))
		default:
			open = t.sendCart("cart.updated", q.Cart, state, last)
		}
	}
}

// following reads a request for events, and the id of the last one that its client has got.
func (s *Server) parseFollowRequest(w http.ResponseWriter, r *http.Request, cartID string) (q cart.Request, last string, err error) {
	if q, err = s.request(w, r, cartID); err != nil {
		return q, "", err
	}
	if ticket, err := cart.ParseTicket(q.Cart, r.URL.Query().Get("ticket")); err == nil {
		q.Access.Ticket = &ticket
	}
	if last, _, err = singleHeader(r, "Last-Event-Id"); err == nil && last != "" {
		q.Context, err = cart.ParseContext(q.Cart, last)
	}
	return q, last, err
}

// stream is an answer of events.
type stream struct {
	server  *Server
	w       http.ResponseWriter
	control *http.ResponseController
}

// newStream prepares an answer of events, which may take for ever.
func (s *Server) newStream(w http.ResponseWriter) *stream {
	t := &stream{server: s, w: w, control: http.NewResponseController(w)}
	_ = t.control.SetReadDeadline(time.Time{}) // if it fails, so does writing
	h := w.Header()
	h.Set("Content-Type", eventStream)
	h.Set("Cache-Control", "no-store")
	h.Set("X-Accel-Buffering", "no") // nginx would wait for more
	return t
}

// cart sends an event with the cart, unless the last one that the client has got was the same.
func (t *stream) sendCart(event string, id cart.ID, state *cart.State, last string) (open bool) {
	out := t.server.service.RenderState(id, state, t.server.render).(*rendering)
	seen := strings.Join(out.context, "")
	if last != "" && seen == last {
		return true
	}
	c := scratchPool.Get().(*scratch)
	defer c.release()
	c.body = append(append(c.body[:0], "event: "...), event...)
	c.body = append(append(c.body, "\nid: "...), seen...)
	c.body = append(append(c.body, "\ndata: "...), out.body...) // which ends its line
	c.body = append(c.body, '\n')
	return t.write(c.body)
}

// end sends the last event, if there is one for what has ended the stream. Else the client comes back, and is told why if it still is so.
func (t *stream) end(cause error) {
	switch e, ok := errors.AsType[*cart.Error](cause); {
	case ok && e.Reason == cart.Expired:
		t.write([]byte("event: cart.expired\ndata: {}\n\n"))
	case ok && e.Reason == rules.Merged:
		t.write(fmt.Appendf(nil, "event: cart.merged\ndata: {\"merged_into\":%s}\n\n", appendID(nil, e.MergedInto)))
	}
}

// write sends what it is given at once, and reports whether the client took it. One whose credentials were revoked gets nothing more.
func (t *stream) write(b []byte) (open bool) {
	if callerOf(t.w).revoked() {
		return false
	}
	_ = t.control.SetWriteDeadline(time.Now().Add(eventTimeout)) // as above
	_, err := t.w.Write(b)
	return err == nil && t.control.Flush() == nil
}

// stream has an owner of its cart answer a request for events, for as long as it is there, and the client. Then that
// comes back, and finds another one.
func (y *relay) stream(owner http.RoundTripper) (answered bool) {
	ctx, cancel := context.WithCancel(y.in.Context())
	defer cancel()
	// It may take longer to begin than another answer: where a node has gone, all who followed carts there come at once.
	timer := time.AfterFunc(y.server.timeout, cancel)
	defer timer.Stop()
	response, err := y.send(ctx, owner)
	if err == nil {
		defer response.Body.Close()
	}
	switch {
	case y.in.Context().Err() != nil: // this node stops, if it is not the client that has gone
		y.server.newStream(y.w).write(nil)
		return true
	case err != nil:
		y.logFailedAttempt(err)
		return false
	case response.StatusCode != http.StatusOK:
		return y.copyResponse(response, timer)
	case !timer.Stop():
		y.logFailedAttempt(context.DeadlineExceeded)
		return false
	}
	t := y.server.newStream(y.w)
	y.copyHeader(response)
	piece := make([]byte, 4<<10) // most events fit in it
	for {
		n, err := response.Body.Read(piece)
		if n > 0 && !t.write(piece[:n]) || err != nil {
			return true
		}
	}
}

// CreateTicket makes a ticket to follow a cart.
func (s *Server) CreateTicket(w http.ResponseWriter, r *http.Request, cartID CartID) {
	q, err := s.request(w, r, cartID)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	ticket, err := s.service.Ticket(context.WithoutCancel(r.Context()), q.Cart, q.Access, q.Context)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	b := append(append(make([]byte, 0, 128), `{"ticket":"`...), ticket.String()...)
	b = appendTime(append(b, `","expires_at":`...), ticket.Expires())
	writeJSON(w, r, http.StatusCreated, append(b, '}'))
}
