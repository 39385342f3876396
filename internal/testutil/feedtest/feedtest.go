// Package feedtest has a consumer of GET /v1/changes, for tests.
package feedtest

import (
	"fmt"
	"maps"
	"net/url"
	"reflect"

	"cartd/api/client"
)

// Get sends a GET request with the rights of staff, and decodes a successful response into result.
type Get func(path string, result any) error

// A Copy follows the feed as the OpenAPI file describes, except that it keeps expired carts. The zero value has no cursor.
type Copy struct {
	Cursor   string
	Carts    map[string]client.Cart
	Restarts int

	stale map[string]client.Cart // the carts that the current pass has not confirmed
}

// Poll requests and applies one page.
func (c *Copy) Poll(get Get, limit int) (page client.ChangeList, _ error) {
	if err := get(fmt.Sprintf("/v1/changes?limit=%d&cursor=%s", limit, c.Cursor), &page); err != nil {
		return page, err
	}

	if c.Carts == nil {
		c.Carts = make(map[string]client.Cart)
	}
	if page.Restarted {
		c.Restarts++
	}
	if page.Restarted || c.Cursor == "" {
		c.stale = maps.Clone(c.Carts)
	}

	for _, cart := range page.Carts {
		c.Carts[cart.ID] = cart
		delete(c.stale, cart.ID)
	}
	for _, id := range page.Erased {
		delete(c.Carts, id)
	}
	for _, id := range page.Unreadable {
		delete(c.stale, id)
	}

	if page.PassEnded {
		for id := range c.stale {
			delete(c.Carts, id)
		}
		c.stale = nil
	}
	c.Cursor = page.NextCursor
	return page, nil
}

// CatchUp applies pages until the feed has no more.
func (c *Copy) CatchUp(get Get, limit int) error {
	for {
		page, err := c.Poll(get, limit)
		if err != nil || !page.More {
			return err
		}
	}
}

// Compare catches up, and returns an error unless the copy then equals the list of carts.
func (c *Copy) Compare(get Get, limit int) error {
	listed, err := List(get)
	if err != nil {
		return err
	}
	if err := c.CatchUp(get, limit); err != nil {
		return err
	}

	for id, want := range listed {
		if got := c.Carts[id]; !reflect.DeepEqual(got, want) {
			return fmt.Errorf("the copy of %s is %+v, want %+v", id, got, want)
		}
	}
	if len(c.Carts) != len(listed) {
		return fmt.Errorf("the copy has %d carts, want %d", len(c.Carts), len(listed))
	}
	return nil
}

// List returns all carts of GET /v1/carts, by id.
func List(get Get) (map[string]client.Cart, error) {
	carts := make(map[string]client.Cart)
	for cursor := new(""); cursor != nil; {
		var page client.CartList
		if err := get("/v1/carts?limit=200&cursor="+url.QueryEscape(*cursor), &page); err != nil {
			return nil, err
		}

		for _, cart := range page.Carts {
			carts[cart.ID] = cart
		}
		cursor = page.NextCursor
	}
	return carts, nil
}
