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

	"cartd/api"
	"cartd/cart/rules"
)

const cartsPerPage = 100

// cartListing holds the filters and output options of cartd carts list.
type cartListing struct {
	query url.Values
	limit uint // maximum carts to print; 0 for no limit
	json  bool
}

func cartsListCommand(environ []string) *cobra.Command {
	l := &cartListing{query: make(url.Values)}
	cmd := apiCommand(environ, &cobra.Command{
		Use:   "list",
		Short: "List carts, least recently updated first",
		Long: "List the carts of the node's region, least recently updated first. A cart that is updated during the listing may\nappear twice.\n\n" +
			"A time is a timestamp (2026-03-01T12:00:00Z), a date in UTC (2026-03-01) or an age (90m, 48h).",
		Example: "  cartd carts list --state active --updated-before 24h\n  cartd carts list --customer-id 4711 --json",
		Args:    usageArgs(cobra.NoArgs),
	}, l.print)
	f := cmd.Flags()
	filter := func(name, usage string, parse func(string) (string, error)) {
		f.Func(name, usage, func(text string) error {
			value, err := parse(text)
			l.query.Set(strings.ReplaceAll(name, "-", "_"), value)
			return err
		})
	}
	filter("customer-id", "only carts of the customer with this `id`", func(id string) (string, error) { return id, checkCustomerID(id) })
	filter("state", "only carts in this `state`: "+cartStates, parseCartState)
	filter("updated-before", "only carts last updated before this `time`", parseTimeFilter)
	filter("updated-after", "only carts last updated after this `time`", parseTimeFilter)
	f.UintVar(&l.limit, "limit", 0, "stop after this many carts; 0 for all")
	f.BoolVar(&l.json, "json", false, "print each cart in full, as a line of JSON")
	return cmd
}

const cartStates = "active, merged or expired"

func parseCartState(text string) (string, error) {
	switch api.CartState(text) {
	case api.CartStateActive, api.CartStateMerged, api.CartStateExpired:
		return text, nil
	}
	return "", errors.New("must be " + cartStates)
}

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

// carts iterates over the matching carts, fetching pages as needed. If a request fails, it yields the error and stops.
func (l *cartListing) carts(ctx context.Context, c *apiClient) iter.Seq2[json.RawMessage, error] {
	return func(yield func(json.RawMessage, error) bool) {
		l.query.Set("limit", strconv.Itoa(cartsPerPage))
		for more := true; more; {
			var page struct {
				Carts      []json.RawMessage
				NextCursor string `json:"next_cursor"`
			}
			if err := c.get(ctx, "/v1/carts?"+l.query.Encode(), &page); err != nil {
				yield(nil, err)
				return
			}
			for _, cart := range page.Carts {
				if !yield(cart, nil) {
					return
				}
			}
			l.query.Set("cursor", page.NextCursor)
			more = page.NextCursor != ""
		}
	}
}

func (l *cartListing) print(cmd *cobra.Command, c *apiClient, _ []string) error {
	var printed uint
	for cart, err := range l.carts(cmd.Context(), c) {
		switch {
		case err != nil && printed > 0:
			err = fmt.Errorf("the list is incomplete: %w", err)
		case err != nil:
		case l.json:
			err = printJSON(cmd.OutOrStdout(), cart, "")
		default:
			err = printCartRow(cmd.OutOrStdout(), cart, printed == 0)
		}
		if printed++; err != nil || printed == l.limit {
			return err
		}
	}
	if printed == 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), "no carts")
	}
	return nil
}

// printCartRow prints one cart as a table row, preceded by the header if first is set. The columns have fixed widths,
// so that a long list can be printed without buffering it.
func printCartRow(w io.Writer, encoded json.RawMessage, first bool) error {
	const row = "%-22s  %-7s  %-19s  %5v  %5v  %14s  %s\n"
	var c api.Cart
	if err := json.Unmarshal(encoded, &c); err != nil {
		return err
	}
	if first {
		fmt.Fprintf(w, row, "CART", "STATE", "UPDATED (UTC)", "LINES", "UNITS", "SUBTOTAL", "CUSTOMER")
	}
	customer := "-"
	if c.CustomerID != nil {
		customer = *c.CustomerID
	}
	if c.Email != nil {
		customer += " <" + *c.Email + ">"
	}
	_, err := fmt.Fprintf(w, row, c.ID, c.State, c.UpdatedAt.UTC().Format(time.DateTime), len(c.LineItems), c.TotalQuantity, inMajorUnits(c.Subtotal), printable(customer))
	return err
}

// inMajorUnits formats an amount in the currency's major unit. For example, 1250 cents becomes "12.50 EUR".
func inMajorUnits(m api.Money) string {
	decimals, _ := rules.Decimals(m.Currency)
	digits := fmt.Sprintf("%0*d", decimals+1, m.Amount)
	point := len(digits) - decimals
	return strings.TrimSuffix(digits[:point]+"."+digits[point:], ".") + " " + m.Currency
}
