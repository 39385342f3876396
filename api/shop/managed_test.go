package shop_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"cartd/api/client"
)

// managedAttempts reports some attempts as started by cartd. A real payment endpoint would change them during a scenario.
type managedAttempts struct {
	client.HttpRequestDoer
	attempts map[string]int // by checkout ID
}

func (m managedAttempts) Do(r *http.Request) (*http.Response, error) {
	id, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1/checkouts/"), "/")
	response, err := m.HttpRequestDoer.Do(r)
	if err != nil || m.attempts[id] == 0 {
		return response, err
	}
	var document map[string]any
	must(errors.Join(json.NewDecoder(response.Body).Decode(&document), response.Body.Close()))
	others, _ := document["other_payments"].([]any)
	for _, value := range append(others, document, document["payment"]) {
		if attempt, _ := value.(map[string]any); attempt["attempt"] == float64(m.attempts[id]) {
			attempt["managed"] = true
		}
	}
	body, err := json.Marshal(document)
	must(err)
	response.ContentLength = int64(len(body))
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}
