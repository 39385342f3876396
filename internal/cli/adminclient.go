package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"cartd/internal/ops/status"
)

const (
	adminTimeout     = 3 * time.Second // for a node to answer
	maxAdminResponse = 16 << 20        // bytes
)

// ask asks all nodes at the same time, and returns the readings in the order of the addresses.
func (c *adminConfig) fetchStatuses(ctx context.Context) []status.Reading {
	readings := make([]status.Reading, len(c.addresses))
	var all sync.WaitGroup
	for i, address := range c.addresses {
		all.Go(func() {
			r := status.Reading{Address: address}
			r.Status, r.Raw, r.Err = fetchStatus(ctx, address)
			readings[i] = r
		})
	}
	all.Wait()
	return readings
}

// fetchStatus reads the status of the node whose operators' listener is at an address. Fields that another
// version of cartd has are left out of it, and are in raw.
func fetchStatus(ctx context.Context, address string) (doc *status.Document, raw []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	code, raw, err := callAdmin(ctx, http.MethodGet, address, "/debug/cluster")
	switch {
	case err != nil:
		return nil, nil, fmt.Errorf("%s: %w", address, err)
	case code != http.StatusOK:
		return nil, nil, fmt.Errorf("%s: unexpected response %d %s; is this a node's --admin-listen address?", address, code, http.StatusText(code))
	}
	doc = new(status.Document)
	if err := json.Unmarshal(raw, doc); err != nil {
		return nil, nil, fmt.Errorf("%s: the response is not a cartd status: %w", address, err)
	}
	return doc, raw, nil
}

// callAdmin asks the operators' listener at an address.
func callAdmin(ctx context.Context, method, address, path string) (code int, body []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, nil)
	if err != nil {
		return 0, nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		if e := new(url.Error); errors.As(err, &e) {
			err = e.Err // the rest is the address
		}
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, maxAdminResponse))
	return response.StatusCode, body, err
}
