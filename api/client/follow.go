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
	// streamSilence ends a stream: three heartbeats of a node were missed.
	streamIdleTimeout = 45 * time.Second
	// defaultRetry is the rest after a stream that named none.
	defaultRetry = 2 * time.Second
)

// Follow yields the cart as it is, and again whenever it has changed. carts is the client that sends through s.
//
// Context is that of the cart yielded last, so a removal takes what the shopper was shown. The body of the loop may send
// commands, and no cart older than their answers follows. Another goroutine needs a copy of the session, made in that body.
//
// A stream that breaks is opened again. An error is the last that is yielded: that of ctx, a [Problem] such as cart-expired, or
// why no node has answered for as long as the session has Patience.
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

// follower is what lasts from one stream to the next.
type follower struct {
	session *Session
	carts   ClientInterface
	id      CartID
	last    string // the id of the event yielded last
	retry   time.Duration
}

// stream yields the carts of one stream, and returns nil when that has ended.
func (f *follower) stream(ctx context.Context, yield func(*Cart, error) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	floor := f.session.Context // no event is older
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
			continue // of an expiry the next request is told, too
		}
		// Only a node can tell which of two contexts is the newer one.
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

// event is a server-sent event of cartd, whose data is on one line.
type event struct{ name, id, data string }

// events yields the events that have come whole, and notes when to come back.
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
			switch value = strings.TrimPrefix(value, " "); field {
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
