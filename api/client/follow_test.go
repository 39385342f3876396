package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// stalling is a server whose streams stall instead of ending.
type stalling struct{ *scriptedServer }

func (s stalling) Do(r *http.Request) (*http.Response, error) {
	response, err := s.scriptedServer.Do(r)
	if err == nil && isStream(response) {
		rest, w := io.Pipe()
		context.AfterFunc(r.Context(), func() { w.CloseWithError(r.Context().Err()) })
		response.Body = io.NopCloser(io.MultiReader(response.Body, rest))
	}
	return response, err
}

func TestFollow(t *testing.T) {
	shown := func(n int) string {
		return fmt.Sprintf("event: cart.updated\nid: c%d\ndata: {\"total_quantity\":%[1]d}\n\n", n)
	}
	events := func(text string) reply {
		return reply{200, "retry: 1500\n\n" + text, header("Content-Type", "text/event-stream")}
	}
	gone := reply{410, `{"type":"/problems/cart-expired","detail":"Gone."}`, nil}
	for _, test := range []struct {
		name     string
		answers  []reply
		stalls   bool
		answered string // session context set after the first cart, as if by a write in the loop body
		want     string
	}{
		{
			name:    "stream breaks mid-event",
			answers: []reply{events(shown(1) + ":\n\nevent: new\ndata: x\n\n" + shown(2)[:40]), events(shown(3) + "event: cart.expired\ndata: {}\n\n"), gone},
			want:    "0s open(), 1 c1, 1.5s open(c1), 3 c3, 3s open(c3), cartd: cart-expired: Gone.",
		},
		{
			name: "stream stalls", answers: []reply{events(shown(1)), events("")}, stalls: true,
			want: "0s open(), 1 c1, 46.5s open(c1), context deadline exceeded",
		},
		{
			name: "event is older than a response", answers: []reply{events(shown(1) + shown(2)), events(shown(3)), gone}, answered: "c3",
			want: "0s open(), 1 c1, 0s open(), 3 c3, 1.5s open(c3), cartd: cart-expired: Gone.",
		},
		{
			name: "event matches a response", answers: []reply{events(shown(1) + shown(2) + shown(3)), gone}, answered: "c2",
			want: "0s open(), 1 c1, 2 c2, 3 c3, 1.5s open(c3), cartd: cart-expired: Gone.",
		},
		{name: "not a stream", answers: []reply{{200, "{}", nil}}, want: "0s open(), OK: response is not an event stream"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server, began := &scriptedServer{list: test.answers}, time.Now()
				session := &Session{HTTP: server}
				if test.stalls {
					session.HTTP = stalling{server}
				}
				var log []string
				carts := &Client{Server: "http://cartd.example/", Client: doerFunc(func(r *http.Request) (*http.Response, error) {
					log = append(log, fmt.Sprintf("%v open(%s)", time.Since(began), r.Header.Get("Last-Event-ID")))
					return session.Do(r)
				})}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				for cart, err := range session.Follow(ctx, carts, "x") {
					if err != nil {
						log = append(log, err.Error())
						continue
					}
					log = append(log, fmt.Sprint(cart.TotalQuantity, " ", session.Context))
					if cart.TotalQuantity == 1 && test.answered != "" {
						session.Context = test.answered
					}
				}
				if got := strings.Join(log, ", "); got != test.want {
					t.Errorf("\n got %s\nwant %s", got, test.want)
				}
			})
		})
	}
}

type doerFunc func(*http.Request) (*http.Response, error)

func (f doerFunc) Do(r *http.Request) (*http.Response, error) { return f(r) }
