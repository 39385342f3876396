package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/api/client"
	"cartd/internal/base/httppool"
	"cartd/internal/base/retry"
	"cartd/internal/keyfile"
)

const (
	apiTimeout     = 30 * time.Second // per request, or per read of an export
	maxAPIResponse = 256 << 20        // bytes; enough for a page of the largest carts
	// A request is sent up to apiAttempts times, but is retried only if the response has a Retry-After of at most
	// maxRetryAfter.
	apiAttempts   = 4
	maxRetryAfter = 2 * time.Second
)

// apiCommand adds --url and --api-key-file to cmd, and makes it run do with a client for the HTTP API.
func apiCommand(environ []string, cmd *cobra.Command, do func(*cobra.Command, *apiClient, []string) error) *cobra.Command {
	var c apiConfig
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

// apiClient calls the HTTP API with an admin API key, or without a key if key is empty.
type apiClient struct{ url, key string }

// apiHTTPClient does not follow redirects, because a redirect could turn a DELETE into a GET.
var apiHTTPClient = &http.Client{
	Transport:     httppool.Default(),
	Timeout:       apiTimeout,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// get requests path and decodes the JSON response into the value that into points to.
func (c *apiClient) get(ctx context.Context, path string, into any) error {
	_, err := c.getWithHeader(ctx, path, into)
	return err
}

// getWithHeader is like get, and also returns the headers of the response.
func (c *apiClient) getWithHeader(ctx context.Context, path string, into any) (http.Header, error) {
	response, err := c.exchange(ctx, http.MethodGet, path, http.StatusOK)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(response.body, into); err != nil {
		return nil, fmt.Errorf("the response of %s is not from the cartd API: %w", c.url, err)
	}
	return response.header, nil
}

// urlHint returns advice to append to an error, if no connection could be made.
func urlHint(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return "; set --url to the address of a node or the load balancer"
	}
	return ""
}

// exchange sends a request, which must be idempotent, and returns the response if its status is want. It retries if
// the node responds with a short Retry-After. If the status is another, it returns the response together with the error.
func (c *apiClient) exchange(ctx context.Context, method, path string, want int) (apiResponse, error) {
	return c.repeat(ctx, want, func() (apiResponse, error) { return c.send(ctx, method, path) })
}

// repeat is like exchange, for a request that send makes.
func (c *apiClient) repeat(ctx context.Context, want int, send func() (apiResponse, error)) (apiResponse, error) {
	for attempt := 1; ; attempt++ {
		response, err := send()
		if err != nil {
			return apiResponse{}, fmt.Errorf("%s: %w%s", c.url, err, urlHint(err))
		}
		if response.status == want {
			return response, nil
		}
		seconds, err := strconv.ParseUint(response.header.Get("Retry-After"), 10, 16)
		pause := time.Duration(seconds) * time.Second
		mayRetry := err == nil && pause <= maxRetryAfter && attempt < apiAttempts
		if !mayRetry {
			return response, errors.New(printable(c.describeFailure(response)))
		}
		if !retry.Sleep(ctx, pause) {
			return apiResponse{}, ctx.Err()
		}
	}
}

type apiResponse struct {
	status int
	header http.Header
	body   []byte
}

func (c *apiClient) send(ctx context.Context, method, path string) (apiResponse, error) {
	response, err := c.open(ctx, apiHTTPClient, method, path)
	if err != nil {
		return apiResponse{}, err
	}
	defer response.Body.Close()
	return readResponse(response)
}

// open sends a request. The caller must close the response's body.
func (c *apiClient) open(ctx context.Context, via *http.Client, method, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, c.url+path, nil)
	if err != nil {
		return nil, err
	}
	if c.key != "" {
		request.Header.Set("Authorization", "Bearer "+c.key)
	}
	response, err := via.Do(request)
	if e, ok := errors.AsType[*url.Error](err); ok {
		err = e.Err // drop the URL; the caller adds it
	}
	return response, err
}

func readResponse(response *http.Response) (apiResponse, error) {
	body, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxAPIResponse))
	if errors.As(err, new(*http.MaxBytesError)) {
		err = fmt.Errorf("the response is larger than %d MiB", maxAPIResponse>>20)
	}
	return apiResponse{response.StatusCode, response.Header, body}, err
}

var errSilent = fmt.Errorf("the node sent nothing for %v", apiTimeout)

// stream is like get, for a response of any size and duration, whose body it passes to read. It fails if the node is silent
// for apiTimeout. It does not retry once it has called read.
func (c *apiClient) stream(ctx context.Context, path string, read func(io.Reader) error) (http.Header, error) {
	unlimited := *apiHTTPClient
	unlimited.Timeout = 0

	response, err := c.repeat(ctx, http.StatusOK, func() (apiResponse, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		silence := time.AfterFunc(apiTimeout, func() { cancel(errSilent) })
		defer silence.Stop()

		response, err := c.open(ctx, &unlimited, http.MethodGet, path)
		if err != nil {
			return apiResponse{}, err
		}
		defer response.Body.Close()

		if response.StatusCode != http.StatusOK {
			return readResponse(response)
		}
		return apiResponse{status: response.StatusCode, header: response.Header}, read(timedReader{response.Body, silence})
	})
	return response.header, err
}

// timedReader runs a timer of apiTimeout during each read. The time between reads is not the node's fault.
type timedReader struct {
	from  io.Reader
	timer *time.Timer
}

func (r timedReader) Read(p []byte) (int, error) {
	r.timer.Reset(apiTimeout)
	defer r.timer.Stop()
	return r.from.Read(p)
}

// describeFailure formats an unexpected response as an error message. If a wrong flag is the likely cause, the message
// names that flag.
func (c *apiClient) describeFailure(response apiResponse) string {
	if to := response.header.Get("Location"); to != "" {
		return fmt.Sprintf("%s redirects to %s: correct --url", c.url, to)
	}
	var p client.Problem
	if json.Unmarshal(response.body, &p) != nil || p.Type == "" {
		return fmt.Sprintf("%s responded with %d %s, which is not from the cartd API; is --url a node's --listen address?",
			c.url, response.status, http.StatusText(response.status))
	}
	name := strings.TrimPrefix(p.Type, "/problems/")
	if name == "cart-not-found" || name == "checkout-not-found" { // the API also blames the credentials, but staff may read every record
		p.Detail = "the " + strings.TrimSuffix(name, "-not-found") + " does not exist; if it did, it was erased, or deleted because of its age"
	}
	parts := []string{fmt.Sprintf("%s (%d %s)", strings.TrimSuffix(p.Detail, "."), response.status, name)}
	for _, e := range p.Errors {
		parts = append(parts, strings.TrimPrefix(e.Pointer, "/")+": "+e.Detail)
	}
	switch name {
	case "unauthorized", "forbidden":
		parts = append(parts, "--"+adminKeyFlag+" must name a file with a valid API key that has the admin scope, or support to list and show")
	case "not-found", "method-not-allowed":
		parts = append(parts, "either the path in --url is wrong, or the node's release is too old for this command")
	}
	return strings.Join(parts, "; ")
}

// apiConfig holds the flags of commands that call the HTTP API: its URL and the admin API key.
type apiConfig struct {
	url string
	key secretConfig
}

const adminKeyFlag = "api-key-file"

func (c *apiConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.url, "url", "http://127.0.0.1:8080", "URL of the HTTP API, at any node or a load balancer")
	c.key.flags(f, adminKeyFlag, "file with an admin or support API key, as printed by cartd apikey; not needed for a node with --dev")
}

func (c *apiConfig) client() (*apiClient, error) {
	u, ok := parseHTTPURL(c.url)
	valid := ok && u.Hostname() != "" && !strings.ContainsAny(c.url, "?#")
	if !valid {
		return nil, errors.New("--url must be a URL such as https://carts.shop.example, without a password or a query")
	}
	key, err := readSecret(&c.key, keyfile.Source.APIKey, "")
	if err != nil {
		return nil, err
	}
	return &apiClient{url: strings.TrimRight(c.url, "/"), key: key}, nil
}
