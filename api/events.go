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
	// heartbeat is how long a stream may be idle before it sends a keep-alive comment.
	heartbeat = 15 * time.Second
	// eventTimeout is the write deadline for one event. It must exceed heartbeat, because an HTTP/2 stream is reset
	// when its deadline passes, even if no write is in progress.
	eventTimeout = 30 * time.Second
	// minRetry and maxRetry bound the reconnection delay that is sent to clients. The delay is randomized so that the
	// clients of a failed node do not all reconnect at once.
	minRetry = time.Second
	maxRetry = 3 * time.Second
	// minStream and maxStream bound the lifetime of a stream. The client must then authenticate again, so a ticket that
	// leaked through a URL does not grant access indefinitely.
	minStream = 50 * time.Minute
	maxStream = time.Hour
)

// cancelOnShutdown returns middleware that cancels a stream's request when running is done. The connection's own
// context cannot be used for this: it stays alive while the node drains, so that new connections still work.
func cancelOnShutdown(running context.Context) middleware {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			defer context.AfterFunc(running, cancel)()
			next.ServeHTTP(w, r.WithContext(ctx))
		})
	}
}

// followCart streams a cart as server-sent events: first its current state, then each newer state. There can be very
// many streams, so a waiting stream holds neither a cart state nor a buffer.
func (s *Server) followCart(w http.ResponseWriter, r *http.Request) {
	q, last, err := s.parseFollowRequest(w, r, cartIDOf(r))
	if err != nil {
		s.fail(w, r, err)
		return
	}
	follow := s.service.Follow
	if last != "" { // a reconnecting EventSource stops permanently on any status but 200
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
	if deadline, ok := follower.Deadline(); ok && deadline.Before(end) {
		end = deadline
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

// parseFollowRequest parses a request for an event stream. last is its Last-Event-ID, or empty.
func (s *Server) parseFollowRequest(w http.ResponseWriter, r *http.Request, cartID string) (q cart.Request, last string, err error) {
	q, err = s.request(w, r, cartID)
	if err != nil {
		return q, "", err
	}
	if ticket, err := cart.ParseTicket(q.Cart, r.URL.Query().Get("ticket")); err == nil {
		q.Access.Ticket = &ticket
	}
	last, _, err = singleHeader(r, "Last-Event-Id")
	if err == nil && last != "" {
		q.Context, err = rules.ParseContext(q.Cart, last)
	}
	return q, last, err
}

// stream is a response that consists of server-sent events.
type stream struct {
	server  *Server
	w       http.ResponseWriter
	control *http.ResponseController
}

// newStream sets the headers of an event stream and removes the connection's read deadline.
func (s *Server) newStream(w http.ResponseWriter) *stream {
	t := &stream{server: s, w: w, control: http.NewResponseController(w)}
	_ = t.control.SetReadDeadline(time.Time{}) // if this fails, the next write fails too
	h := w.Header()
	h.Set("Content-Type", eventStream)
	h["Cache-Control"] = noStore
	h.Set("X-Accel-Buffering", "no") // stops nginx from buffering events
	return t
}

// sendCart sends the cart as the named event, unless its context equals last, the client's Last-Event-ID. It reports
// whether the stream is still open.
func (t *stream) sendCart(event string, id rules.ID, state *rules.State, last string) (open bool) {
	out := t.server.service.RenderState(id, state, t.server.render).(*rendering)
	seen := strings.Join(out.context, "")
	if last != "" && seen == last {
		return true
	}
	c := scratchPool.Get().(*scratch)
	defer c.release()
	c.body = append(append(c.body[:0], "event: "...), event...)
	c.body = append(append(c.body, "\nid: "...), seen...)
	c.body = append(append(c.body, "\ndata: "...), out.body...) // the body ends with a newline
	c.body = append(c.body, '\n')
	return t.write(c.body)
}

// end sends a final event if the stream ended because the cart expired or was merged. For any other cause it sends
// nothing: the client reconnects, and gets an error response if the cause persists.
func (t *stream) end(cause error) {
	switch e, ok := errors.AsType[*rules.Error](cause); {
	case ok && e.Reason == rules.Expired:
		t.write([]byte("event: cart.expired\ndata: {}\n\n"))
	case ok && e.Reason == rules.Merged:
		t.write(fmt.Appendf(nil, "event: cart.merged\ndata: {\"merged_into\":%s}\n\n", appendID(nil, e.MergedInto)))
	}
}

// write sends and flushes b, and reports whether it succeeded. It sends nothing if the caller's credentials have been
// revoked.
func (t *stream) write(b []byte) (open bool) {
	if callerOf(t.w).revoked() {
		return false
	}
	_ = t.control.SetWriteDeadline(time.Now().Add(eventTimeout)) // if this fails, the write fails too
	_, err := t.w.Write(b)
	return err == nil && t.control.Flush() == nil
}

// stream proxies an event stream from an owner until the owner or the client disconnects. The client then reconnects
// and may reach another owner. stream returns false if the owner did not respond.
func (y *relay) stream(owner http.RoundTripper) (responded bool) {
	ctx, cancel := context.WithCancel(y.in.Context())
	defer cancel()
	// Allow more time than for other requests: when a node fails, all its streams reconnect at once.
	timer := time.AfterFunc(y.server.timeout, cancel)
	defer timer.Stop()
	response, err := y.send(ctx, owner)
	if err == nil {
		defer response.Body.Close()
	}
	switch {
	case y.in.Context().Err() != nil: // the client disconnected or this node is stopping
		y.server.newStream(y.w).write(nil)
		return true
	case err != nil:
		y.recordFailedAttempt(err)
		return false
	case response.StatusCode != http.StatusOK:
		return y.copyResponse(response, timer)
	case !timer.Stop():
		y.recordFailedAttempt(context.DeadlineExceeded)
		return false
	}
	t := y.server.newStream(y.w)
	y.copyHeader(response)
	piece := make([]byte, 4<<10) // large enough for most events
	for {
		n, err := response.Body.Read(piece)
		if n > 0 {
			if ok := t.write(piece[:n]); !ok {
				return true
			}
		}
		if err != nil {
			return true
		}
	}
}

// createTicket issues a ticket for opening a cart's event stream.
func (s *Server) createTicket(w http.ResponseWriter, r *http.Request, cartID string) {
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
