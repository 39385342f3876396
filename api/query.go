package api

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"cartd/api/internal/strictjson"
	"cartd/cart"
	"cartd/cart/rules"
)

// query parses URL query parameters. Like parser, it collects all invalid values instead of stopping at the first. An
// empty parameter counts as absent.
type query struct {
	url.Values
	err         error
	fieldErrors strictjson.FieldErrors
}

// parseQuery parses r's query string, and records an error for any parameter that is repeated or not in names.
// Otherwise a misspelled filter would list everything, and a misspelled dry_run would perform the merge. Only sku is a list.
func parseQuery(r *http.Request, names ...string) *query {
	values, err := url.ParseQuery(r.URL.RawQuery)
	q := &query{Values: values}
	if err != nil {
		q.err = &problem{kind: malformedRequest, detail: "the query string is malformed"}
	}
	for name, list := range values {
		if !slices.Contains(names, name) {
			accepted := cmp.Or(strings.Join(names, ", "), "none")
			q.err = &problem{
				kind:   malformedRequest,
				detail: fmt.Sprintf("unknown query parameter %q; this endpoint accepts %s", strictjson.Truncate(name), accepted),
			}
		} else if len(list) > 1 && name != "sku" {
			q.err = &problem{kind: malformedRequest, detail: "the parameter " + name + " must not be repeated"}
		}
	}
	return q
}

func (q *query) invalid(name, wanted string) {
	q.fieldErrors.Add("/"+name, "the parameter "+name+" must be "+wanted)
}

// finish returns the problem with the parameters that were read so far, or nil.
func (q *query) finish() error {
	if q.err == nil && q.fieldErrors != nil {
		return fieldProblem(validationFailed, q.fieldErrors)
	}
	return q.err
}

// flag parses a Boolean parameter, which defaults to false. A name without a value is an error, because the client did
// not mean false.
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
	value := strings.ReplaceAll(q.Get(name), " ", "+") // an unescaped + in the zone offset was decoded as a space
	t, err := time.Parse(time.RFC3339, value)
	if value != "" && err != nil {
		q.invalid(name, "an RFC 3339 timestamp, such as 2026-07-01T09:30:00Z")
	}
	return t
}

// customer parses the customer_id filter.
func (q *query) customer() string {
	id := q.Get("customer_id")
	if err := rules.CheckCustomer(id); err != nil && id != "" {
		q.fieldErrors.Add("/customer_id", problemOf(err).detail)
	}
	return id
}

const maxEmailFilter = 1024

// email parses the email filter. An empty one is an error, because a script may erase everything that a search returns.
func (q *query) email() string {
	email := rules.Trim(q.Get("email"))
	valid := email != "" && len(email) <= maxEmailFilter
	if q.Has("email") && !valid {
		q.invalid("email", "an email address of at most "+strconv.Itoa(maxEmailFilter)+" bytes")
	}
	return strings.ToValidUTF8(email, string(utf8.RuneError))
}

const defaultPage = 100

// limit parses the page size parameter.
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

var errCursor = &problem{kind: malformedRequest, detail: "the cursor is malformed or belongs to a query with different filters; repeat the original filters, or start again without a cursor"}
