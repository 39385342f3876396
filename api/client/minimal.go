package client

import (
	"context"
	"net/http"
	"slices"
)

// Minimal is a [RequestEditorFn] that asks for the changed lines in the place of the whole cart. It is for a program that keeps
// the cart, and passes each one that its [Session] is answered with to [Cart.Update].
func Minimal(_ context.Context, r *http.Request) error {
	r.Header.Set("Prefer", "return=minimal")
	return nil
}

// Update brings c up to date with the next answer of its session, whether that is minimal or whole.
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
