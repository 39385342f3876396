package demo

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"cartd/internal/base/retry"
)

const (
	maxEvent    = 16 << 20               // bytes: more than the largest cart has
	followAgain = 100 * time.Millisecond // after a stream ended, or could not be had
)

// down is the type of the event that a node's stream was lost.
const down = "down"

// follow puts into a mailbox what a node says of a cart, until that has expired or was merged, or the context ends.
func (c *Cluster) follow(ctx context.Context, n *machine, id string, to *mailbox) {
	last, lost := "", false // what the node said last, and whether it has gone since
	for {
		over := false
		err := c.stream(ctx, n, id, last, func(e cartEvent) {
			e.Node, e.At = n.name, c.now()
			last, lost, over = e.Context, false, e.Type == "cart.expired" || e.Type == "cart.merged"
			to.put(e)
		})
		if over {
			return
		}
		// A node that ends a stream in good order wants to be asked again.
		if err != nil && !lost && !errors.Is(err, errNoCart) && ctx.Err() == nil {
			last, lost = "", true // the page is to hear that it is back, changed or not
			to.put(cartEvent{Node: n.name, Type: down, At: c.now()})
		}
		if !retry.Sleep(ctx, followAgain) {
			return
		}
	}
}

var errNoCart = errors.New("the node does not have the cart")

// stream hands out the events of a cart at a node, after the last one that is known, until they end.
func (c *Cluster) stream(ctx context.Context, n *machine, id, last string, take func(cartEvent)) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.url()+"/v1/carts/"+url.PathEscape(id)+"/events", nil)
	if err != nil {
		return err
	}
	if last != "" {
		r.Header.Set("Last-Event-ID", last)
	}
	response, err := c.client.RoundTrip(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return readEvents(response.Body, take)
	case http.StatusNotFound:
		return errNoCart
	}
	return errors.New(response.Status)
}

// readEvents reads server-sent events, each of which has one line of data.
func readEvents(r io.Reader, take func(cartEvent)) error {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxEvent)
	var e cartEvent
	for lines.Scan() {
		field, value, _ := strings.Cut(lines.Text(), ": ")
		switch field {
		case "event":
			e.Type = value
		case "id":
			e.Context = value
		case "data":
			e.Cart = json.RawMessage(value)
		case "":
			if e.Type != "" {
				take(e)
			}
			e = cartEvent{}
		}
	}
	return lines.Err()
}
