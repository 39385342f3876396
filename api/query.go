package api

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/cart"
)

// query reads the parameters of a URL as a parser does a body: past a value that is wrong it goes on. An empty one is as if absent.
type query struct {
	url.Values
	err         error
	fieldErrors fieldErrors
}

// parseQuery refuses other parameters than those named: a misspelt filter would list everything, and a misspelt dry run merge.
func parseQuery(r *http.Request, names ...string) *query {
	values, err := url.ParseQuery(r.URL.RawQuery)
	q := &query{Values: values}
	if err != nil {
		q.err = &problem{kind: malformedRequest, detail: "the query string is malformed"}
	}
	for name, list := range values {
		if !slices.Contains(names, name) {
			q.err = &problem{kind: malformedRequest, detail: fmt.Sprintf("unknown query parameter %q; this endpoint accepts %s", truncate(name), strings.Join(names, ", "))}
		} else if len(list) > 1 {
			q.err = &problem{kind: malformedRequest, detail: "the parameter " + name + " must not be repeated"}
		}
	}
	return q
}

func (q *query) invalid(name, wanted string) {
	q.fieldErrors.add("/"+name, "the parameter "+name+" must be "+wanted)
}

// verdict returns what was wrong with the parameters that were read.
func (q *query) finish() error {
	if q.err == nil && q.fieldErrors != nil {
		return q.fieldErrors.problem(validationFailed)
	}
	return q.err
}

// flag reads true or false. A name alone is refused: who sends it does not mean false.
func (q *query) flag(name string) bool {
	value := q.Get(name)
	if q.Has(name) && value != "true" && value != "false" {
		q.invalid(name, "true or false")
	}
	return value == "true"
}

func (q *query) oneOf(name string, values ...string) string {
	value := q.Get(name)
	if value != "" && !slices.Contains(values, value) {
		q.invalid(name, "one of "+strings.Join(values, ", "))
	}
	return value
}

func (q *query) time(name string) time.Time {
	value := strings.ReplaceAll(q.Get(name), " ", "+") // of a zone that was not escaped
	t, err := time.Parse(time.RFC3339, value)
	if value != "" && err != nil {
		q.invalid(name, "an RFC 3339 timestamp, such as 2026-07-01T09:30:00Z")
	}
	return t
}

const defaultPage = 100

// limit reads how long a page may be.
func (q *query) limit() int {
	if q.Get("limit") == "" {
		return defaultPage
	}
	n, err := strconv.Atoi(q.Get("limit"))
	if err != nil || n < 1 || n > cart.MaxPage {
		q.invalid("limit", "an integer from 1 to "+strconv.Itoa(cart.MaxPage))
	}
	return n
}

var errCursor = &problem{kind: malformedRequest, detail: "the cursor is malformed or belongs to a query with different filters"}
