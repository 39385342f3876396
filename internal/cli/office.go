package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"cartd/api"
)

const (
	officeTimeout   = 30 * time.Second // for one answer
	maxOfficeAnswer = 256 << 20        // bytes: a page of the largest carts
	// A request is made so often while the node asks for a pause that is no longer than this.
	officeAttempts = 4
	maxOfficePause = 2 * time.Second
)

// officeCommand makes a command of the back office, which goes through the HTTP API.
func officeCommand(environ []string, cmd *cobra.Command, do func(*cobra.Command, *officeClient, []string) error) *cobra.Command {
	var c officeConfig
	c.flags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := fromEnvironment(cmd, environ); err != nil {
			return usageError{err}
		}
		client, err := c.client()
		if err != nil {
			return usageError{err}
		}
		return do(cmd, client, args)
	}
	return cmd
}

// officeClient asks the HTTP API for the back office.
type officeClient struct{ url, key string }

// officeHTTP follows no redirect, which would make a GET of a DELETE.
var officeHTTP = &http.Client{
	Timeout:       officeTimeout,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// get decodes what a path answers.
func (c *officeClient) get(ctx context.Context, path string, into any) error {
	body, err := c.call(ctx, http.MethodGet, path, http.StatusOK)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("%s does not answer as the API of cartd does: %w", c.url, err)
	}
	return nil
}

// call makes a request that may be repeated, and returns the body of an answer with the wanted status.
func (c *officeClient) call(ctx context.Context, method, path string, want int) ([]byte, error) {
	for attempt := 1; ; attempt++ {
		a, err := c.send(ctx, method, path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.url, err)
		}
		if a.status == want {
			return a.body, nil
		}
		seconds, err := strconv.ParseUint(a.header.Get("Retry-After"), 10, 16)
		pause := time.Duration(seconds) * time.Second
		if err != nil || pause > maxOfficePause || attempt == officeAttempts {
			return nil, errors.New(printable(c.refusal(a)))
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

type officeAnswer struct {
	status int
	header http.Header
	body   []byte
}

func (c *officeClient) send(ctx context.Context, method, path string) (officeAnswer, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+path, nil)
	if err != nil {
		return officeAnswer{}, err
	}
	if c.key != "" {
		request.Header.Set("Authorization", "Bearer "+c.key)
	}
	response, err := officeHTTP.Do(request)
	if err != nil {
		if e := new(url.Error); errors.As(err, &e) {
			err = e.Err // the rest is the URL
		}
		return officeAnswer{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxOfficeAnswer))
	if errors.As(err, new(*http.MaxBytesError)) {
		err = fmt.Errorf("the answer has more than %d MiB", maxOfficeAnswer>>20)
	}
	return officeAnswer{response.StatusCode, response.Header, body}, err
}

// refusal tells what an answer says, and which flag may mend it.
func (c *officeClient) refusal(a officeAnswer) string {
	if to := a.header.Get("Location"); to != "" {
		return fmt.Sprintf("%s redirects to %s: correct --url", c.url, to)
	}
	var p api.Problem
	if json.Unmarshal(a.body, &p) != nil || p.Type == "" {
		return fmt.Sprintf("%s answers %d %s, and not as the API of cartd does: is --url that of a node's --listen?", c.url, a.status, http.StatusText(a.status))
	}
	name := strings.TrimPrefix(p.Type, "/problems/")
	said := []string{fmt.Sprintf("%s (%d %s)", strings.TrimSuffix(p.Detail, "."), a.status, name)}
	for _, e := range p.Errors {
		said = append(said, strings.TrimPrefix(e.Pointer, "/")+": "+e.Detail)
	}
	switch name {
	case "unauthorized", "forbidden":
		said = append(said, "--"+officeKeyFlag+" needs a key that the node knows, of the scope admin")
	case "not-found", "method-not-allowed":
		said = append(said, "--url has a wrong path, or the node is of a release without the back office")
	}
	return strings.Join(said, "; ")
}
