package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	// streamIdleTimeout is how long a stream may be silent before it is reopened. It equals three server heartbeats.
	streamIdleTimeout = 45 * time.Second
	// defaultRetry is the reconnection delay until the server sends one.
	defaultRetry = 2 * time.Second
)

// Follow returns an iterator that yields the current cart, and then the new cart after each change. carts must be a
// client that sends its requests through s.
//
// Follow sets s.Context to the context of each cart that it yields, so a later removal affects only the units that the
// shopper saw. The loop body may send requests through s; Follow never yields a cart that is older than their
// responses. To send requests from another goroutine, copy the session inside the loop body.
//
// Follow reconnects if the stream breaks. Iteration stops after the first error, which is the error of ctx, a
// [*Problem] such as cart-expired, or the last connection error once [Session.Patience] has run out.
func (s *Session) Follow(ctx context.Context, carts ClientInterface, id CartID) iter.Seq2[*Cart, error] {
	return func(yield func(*Cart, error) bool) {
		f := follower{session: s, carts: carts, id: id, retry: defaultRetry}
		for {
			err := f.stream(ctx, yield)
			if err == nil && !sleep(ctx, f.retry) {
				err = context.Cause(ctx)
			}
			switch {
			case errors.Is(err, errStopped):
				return
			case err != nil && !errors.Is(err, errStaleStream):
				yield(nil, err)
				return
			}
		}
	}
}

var (
	errStopped     = errors.New("iteration stopped")
	errStaleStream = errors.New("the stream may be behind the session's context")
)

// follower holds the state of Follow that persists across reconnections.
type follower struct {
	session *Session
	carts   ClientInterface
	id      CartID
	last    string // ID of the last event yielded
	retry   time.Duration
}

// stream opens one event stream and yields its carts. It returns nil if the stream ends and should be reopened after
// the retry delay.
func (f *follower) stream(ctx context.Context, yield func(*Cart, error) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	floor := f.session.Context // the server sends no event older than this
	var resume []RequestEditorFn
	if floor != "" && floor == f.last {
		resume = append(resume, Header("Last-Event-ID", f.last))
	}
	response, err := f.carts.FollowCart(ctx, f.id, resume...)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || !isStream(response) {
		return fmt.Errorf("%s: response is not an event stream", response.Status)
	}
	idle := time.AfterFunc(streamIdleTimeout, cancel)
	defer idle.Stop()
	lines := bufio.NewScanner(idleReader{response.Body, idle, streamIdleTimeout})
	lines.Buffer(nil, maxResponseSize)
	for e := range f.events(lines) {
		if e.name != "cart.snapshot" && e.name != "cart.updated" {
			continue // if the cart expired, reconnecting returns that error
		}
		// A request in the loop body changed the context. Only the server can order two contexts, so reconnect.
		if seen := f.session.Context; seen != floor && seen != e.id {
			return errStaleStream
		}
		cart := new(Cart)
		if err := json.Unmarshal([]byte(e.data), cart); err != nil {
			return fmt.Errorf("cannot decode %s event: %w", e.name, err)
		}
		f.session.Context, f.last, floor = e.id, e.id, e.id
		idle.Stop()
		if !yield(cart, nil) {
			return errStopped
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("event exceeds %d bytes", maxResponseSize)
	}
	return nil
}

// event is a server-sent event. cartd always sends its data on one line.
type event struct{ name, id, data string }

// events yields each complete event in lines, and stores the server's reconnection delay in f.retry.
func (f *follower) events(lines *bufio.Scanner) iter.Seq[event] {
	return func(yield func(event) bool) {
		var e event
		for lines.Scan() {
			if len(lines.Bytes()) == 0 {
				if !yield(e) {
					return
				}
				e = event{}
			}
			field, value, _ := strings.Cut(lines.Text(), ":")
			value = strings.TrimPrefix(value, " ")
			switch field {
			case "event":
				e.name = value
			case "id":
				e.id = value
			case "data":
				e.data = value
			case "retry":
				if ms, err := strconv.ParseUint(value, 10, 32); err == nil {
					f.retry = time.Duration(ms) * time.Millisecond
				}
			}
		}
	}
}

func isStream(response *http.Response) bool {
	return strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream")
}
