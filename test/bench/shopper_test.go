//go:build release && linux

package bench

import (
	"crypto/rand"
	"slices"
	"strings"
	"sync"

	"cartd/internal/cartload/driver"
)

const contextHeader = "Cart-Context"

// contexts maps a cart's id to the Cart-Context of the latest response. Ids are random, so all systems can share it.
var contexts sync.Map

// asShopper sends a request as docs/api.md advises: with the cart's latest Cart-Context, and with a new Idempotency-Key if
// it is a write. Creating a cart takes no key.
func asShopper(c *driver.Client, r driver.Request) (driver.Response, error) {
	r.Header = slices.Clip(r.Header) // callers share their headers
	if r.Method != "GET" && r.Path != "/v1/carts" {
		r.Header = append(r.Header, driver.Field{Name: "Idempotency-Key", Value: rand.Text()})
	}
	rest, isCart := strings.CutPrefix(r.Path, cartPath)
	if !isCart {
		return c.Do(r)
	}
	cart, _, _ := strings.Cut(rest, "/")
	if seen, ok := contexts.Load(cart); ok {
		r.Header = append(r.Header, driver.Field{Name: contextHeader, Value: seen.(string)})
	}
	a, err := c.Do(r)
	keepContext(cart, a)
	return a, err
}

// keepContext records the context of a response, if it has one. The baseline services send none.
func keepContext(cart string, a driver.Response) {
	if seen := a.Header.Get(contextHeader); seen != "" {
		contexts.Store(cart, seen)
	}
}
