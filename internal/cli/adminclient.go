package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"cartd/internal/ops/status"
)

const (
	adminTimeout     = 3 * time.Second // per request to an admin listener
	maxAdminResponse = 16 << 20        // bytes
	statusPath       = "/debug/cluster"
)

// fetchStatuses queries all configured nodes concurrently. It returns one reading per address, in the same order.
func (c *adminConfig) fetchStatuses(ctx context.Context) []status.Reading {
	readings := make([]status.Reading, len(c.addresses))
	var all sync.WaitGroup
	for i, address := range c.addresses {
		all.Go(func() {
			r := status.Reading{Address: address}
			r.Status, r.Raw, r.Err = fetchDocument(ctx, address, statusPath)
			if r.Err != nil {
				r.Err = fmt.Errorf("%s: %w", address, r.Err)
			}
			readings[i] = r
		})
	}
	all.Wait()
	return readings
}

// errNoStatus is wrapped by the error for an unexpected HTTP status.
var errNoStatus = errors.New("is this a node's --admin-listen address?")

// fetchDocument reads a status from the admin listener at address. It also returns the raw response, which keeps any
// fields that this release does not know.
func fetchDocument(ctx context.Context, address, path string) (doc *status.Document, raw []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	code, raw, err := callAdmin(ctx, http.MethodGet, address, path)
	switch {
	case err != nil:
		return nil, nil, err
	case code == http.StatusBadGateway && path != statusPath: // the node could not reach its peer
		return nil, nil, errors.New(printable(strings.TrimSpace(string(raw[:min(len(raw), 500)]))))
	case code != http.StatusOK:
		return nil, nil, fmt.Errorf("unexpected response %d %s; %w", code, http.StatusText(code), errNoStatus)
	}
	doc = new(status.Document)
	if err := json.Unmarshal(raw, doc); err != nil {
		return nil, nil, fmt.Errorf("the response is not a cartd status: %w", err)
	}
	return doc, raw, nil
}

// callAdmin sends a request to the admin listener at address, and returns the response's status code and body.
func callAdmin(ctx context.Context, method, address, path string) (code int, body []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, nil)
	if err != nil {
		return 0, nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		if e := new(url.Error); errors.As(err, &e) {
			err = e.Err // drop the URL; callers add the address
		}
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, maxAdminResponse))
	return response.StatusCode, body, err
}
