package client

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// hangs is the reply of a node that never responds.
var hangs = reply{status: -1}

// scriptedNodes gives each host one reply, and records the attempts.
type scriptedNodes struct {
	replies map[string]reply
	began   time.Time
	log     []string
	keys    map[string]bool
}

func (n *scriptedNodes) Do(r *http.Request) (*http.Response, error) {
	n.log = append(n.log, fmt.Sprint(r.URL.Host, "@", int(time.Since(n.began).Seconds())))
	n.keys[r.Header.Get("Idempotency-Key")] = true
	if n.replies[r.URL.Host].status == hangs.status {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return (&scriptedServer{list: []reply{n.replies[r.URL.Host]}}).Do(r)
}

func TestBackEndFailsOver(t *testing.T) {
	ok := reply{200, `{"id":"x"}`, nil}
	problem := func(status int, problemType, retryAfter string) reply {
		return reply{status, `{"type":"` + problemType + `"}`, header("Retry-After", retryAfter)}
	}
	for _, test := range []struct {
		name     string
		a, b     reply
		deadline time.Duration // of each call
		want     string        // the attempts of two calls, with their times in seconds
	}{
		{"a healthy node is kept", ok, ok, 0, "a@0 a@0"},
		{"a rejection is final", problem(404, ProblemCartNotFound, ""), ok, 0, "a@0 a@0"},
		{"a rate limit is not evaded", problem(429, ProblemRateLimited, "60"), ok, 0, "a@0 a@0"},
		{"a dead node is left", reply{}, ok, 0, "a@0 b@0 b@0"},
		{"an unavailable node is left", problem(503, ProblemNotDurable, "60"), ok, 0, "a@0 b@0 b@0"},
		{"a node that hangs costs one wait", hangs, ok, 0, "a@0 b@10 b@10"},
		{"a node that outlasts the deadline is left", hangs, ok, time.Second, "a@0 b@1"},
		{"an overloaded node's delay is kept", problem(503, ProblemOverloaded, "3"), ok, 0, "a@0 b@3 b@3"},
		{"each node is tried once", hangs, hangs, 0, "a@0 b@10 a@20 b@30"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := &scriptedNodes{replies: map[string]reply{"a": test.a, "b": test.b}, began: time.Now(), keys: make(map[string]bool)}
				b, err := NewBackEnd("http://a, http://b/", "key\n")
				if err != nil {
					t.Fatal(err)
				}
				b.HTTP = nodes

				for range 2 {
					ctx := t.Context()
					if test.deadline > 0 {
						var cancel context.CancelFunc
						ctx, cancel = context.WithTimeout(ctx, test.deadline)
						defer cancel()
					}
					_, _ = b.ForGuest("token").AddLineItem(ctx, "x", LineItemAdd{SKU: "MUG"}) // the test checks the attempts
				}
				if got := strings.Join(nodes.log, " "); got != test.want || len(nodes.keys) != 2 {
					t.Errorf("got the attempts %s with %d keys, want %s with one key for each call", got, len(nodes.keys), test.want)
				}
			})
		})
	}
}
