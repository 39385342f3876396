package client

import (
	"context"
	"net/http"
	"slices"
)

// Minimal is a [RequestEditorFn] that asks the server to return only the changed lines instead of the whole cart. A
// program that uses it must keep a copy of the cart, and pass every cart that its [Session] receives to [Cart.Update].
func Minimal(_ context.Context, r *http.Request) error {
	r.Header.Set("Prefer", "return=minimal")
	return nil
}

// Update applies response to c. The response may be minimal or complete, and must be the next cart that the session
// received after c.
func (c *Cart) Update(response *Cart) {
	if response.RemovedLineItemIDs == nil {
		*c = *response
		return
	}
	outdated := make(map[string]bool)
	for _, id := range response.RemovedLineItemIDs {
		outdated[id] = true
	}
	for _, l := range response.LineItems {
		outdated[l.ID] = true
	}
	lines := slices.DeleteFunc(slices.Clone(c.LineItems), func(l LineItem) bool { return outdated[l.ID] })
	for _, l := range response.LineItems {
		at := len(lines)
		if l.Position != nil {
			at, l.Position = min(max(*l.Position, 0), at), nil
		}
		lines = slices.Insert(lines, at, l)
	}
	*c = *response
	c.LineItems, c.RemovedLineItemIDs = lines, nil
}
