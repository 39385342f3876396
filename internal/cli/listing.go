package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const pageSize = 100

// listing holds the filters and output options of a command that lists carts or checkouts.
type listing[T any] struct {
	name  string // carts or checkouts: the route, and the field of its response
	query url.Values
	limit uint // maximum items to print; 0 for no limit
	json  bool
	// printRow prints one item, preceded by the header if first is set. Tables have columns of fixed widths, so that a
	// long list can be printed without buffering it.
	printRow func(w io.Writer, item *T, first bool) error
}

func newListing[T any](name string, printRow func(io.Writer, *T, bool) error) *listing[T] {
	return &listing[T]{name: name, query: url.Values{"limit": {strconv.Itoa(pageSize)}}, printRow: printRow}
}

// filter adds a flag that sets the query parameter of the same name.
func (l *listing[T]) filter(f *pflag.FlagSet, name, usage string, parse func(string) (string, error)) {
	f.Func(name, usage, func(text string) error {
		value, err := parse(text)
		l.query.Set(strings.ReplaceAll(name, "-", "_"), value)
		return err
	})
}

func parseCustomerID(id string) (string, error) { return id, checkCustomerID(id) }

const timeFilterHelp = "A time is a timestamp (2026-03-01T12:00:00Z), a date in UTC (2026-03-01) or an age (90m, 48h)."

// parseTimeFilter converts a timestamp, a date or an age such as 48h to the RFC 3339 timestamp that the API expects.
func parseTimeFilter(text string) (string, error) {
	if age, err := time.ParseDuration(text); err == nil && age >= 0 {
		return time.Now().Add(-age).UTC().Format(time.RFC3339Nano), nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, time.DateOnly} {
		if at, err := time.Parse(layout, text); err == nil {
			return at.UTC().Format(time.RFC3339Nano), nil
		}
	}
	return "", errors.New("must be a timestamp, date or age, such as 2026-03-01T12:00:00Z, 2026-03-01 or 48h")
}

// items iterates over the matching items, fetching pages as needed. If a request fails, it yields the error and stops.
// It warns once if the list may lack a region's carts.
func (l *listing[T]) items(ctx context.Context, c *apiClient, warnings io.Writer) iter.Seq2[json.RawMessage, error] {
	return func(yield func(json.RawMessage, error) bool) {
		warned := false
		for more := true; more; {
			var page struct {
				Carts, Checkouts []json.RawMessage // a response has only one of them
				NextCursor       string            `json:"next_cursor"`
			}
			header, err := c.getWithHeader(ctx, "/v1/"+l.name+"?"+l.query.Encode(), &page)
			if err != nil {
				yield(nil, err)
				return
			}

			if !warned {
				warnOfUnsearched(warnings, header)
				warned = header.Get(unsearchedHeader) != ""
			}
			for _, item := range append(page.Carts, page.Checkouts...) {
				if !yield(item, nil) {
					return
				}
			}
			l.query.Set("cursor", page.NextCursor)
			more = page.NextCursor != ""
		}
	}
}

func (l *listing[T]) print(cmd *cobra.Command, c *apiClient, _ []string) error {
	var printed uint
	for encoded, err := range l.items(cmd.Context(), c, cmd.ErrOrStderr()) {
		switch {
		case err != nil && printed > 0:
			err = fmt.Errorf("the list is incomplete: %w", err)
		case err != nil:
		case l.json:
			err = printJSON(cmd.OutOrStdout(), encoded, "")
		default:
			var item T
			if err = json.Unmarshal(encoded, &item); err == nil {
				err = l.printRow(cmd.OutOrStdout(), &item, printed == 0)
			}
		}
		printed++
		if err != nil || printed == l.limit {
			return err
		}
	}
	if printed == 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), "no", l.name)
	}
	return nil
}

func customerCell(id, email *string) string {
	customer := "-"
	if id != nil {
		customer = *id
	}
	if email != nil {
		customer += " <" + *email + ">"
	}
	return printable(customer)
}
