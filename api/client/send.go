package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// send sends the request of a method in methods.gen.go, and reads the response. body is nil if the request has none.
func (c *ClientWithResponses) send(
	ctx context.Context, method, path string, body any, editors []RequestEditorFn,
) (*http.Response, []byte, error) {
	base, ok := c.ClientInterface.(*Client)
	if !ok {
		return nil, nil, errors.New("this method requires a client from NewClientWithResponses")
	}
	r, err := newRequest(ctx, method, strings.TrimSuffix(base.Server, "/")+path, body)
	if err == nil {
		err = base.applyEditors(ctx, r, editors)
	}
	if err != nil {
		return nil, nil, err
	}
	response, err := base.Client.Do(r)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode == http.StatusOK {
		err = checkSelection(r, content) // the client may have no Session
	}
	return response, content, err
}

// newRequest returns a request with body as JSON, or without a body if it is nil.
func newRequest(ctx context.Context, method, url string, body any) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil || body == nil {
		return r, err
	}
	return r, setBody(r, body)
}

// expand replaces each {name} in a path with an escaped parameter.
func expand(path string, parameters ...any) string {
	for _, p := range parameters {
		before, rest, _ := strings.Cut(path, "{")
		_, after, _ := strings.Cut(rest, "}")
		path = before + url.PathEscape(fmt.Sprint(p)) + after
	}
	return path
}

// query returns the query string for an operation's required parameters, or "" if it has none.
func query(parameters map[string]any) string {
	if len(parameters) == 0 {
		return ""
	}
	values := make(url.Values)
	for name, value := range parameters {
		list, isList := value.([]string)
		if !isList {
			list = []string{fmt.Sprint(value)}
		}
		values[name] = list
	}
	return "?" + values.Encode()
}

// setBody makes the JSON encoding of value the repeatable body of r.
func setBody(r *http.Request, value any) error {
	content, err := json.Marshal(value)
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	r.ContentLength = int64(len(content))
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }
	return rewind(r)
}

// decodeBody decodes a copy of the JSON body of r into value, and reports whether it could.
func decodeBody(r *http.Request, value any) bool {
	if r.GetBody == nil {
		return false
	}
	body, err := r.GetBody()
	if err != nil {
		return false
	}
	defer body.Close()
	return json.NewDecoder(body).Decode(value) == nil
}
