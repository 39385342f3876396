package cli

import (
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"cartd/api/client"
	"cartd/cart/rules"
	"cartd/internal/base/program"
)

func checkoutsCommand(environ []string) *cobra.Command {
	cmd := parentCommand("checkouts", "List, show and erase checkouts")
	cmd.AddCommand(checkoutsListCommand(environ), checkoutsShowCommand(environ), checkoutsEraseCommand(environ))
	return cmd
}

func checkoutsListCommand(environ []string) *cobra.Command {
	l := newListing("checkouts", printCheckoutRow)
	var newestFirst, asCSV bool
	cmd := apiCommand(environ, &cobra.Command{
		Use:   "list",
		Short: "List checkouts, oldest first",
		Long: "List the checkouts of all regions, oldest first. They are ordered by the time of their completion if a filter names\n" +
			"that time, and otherwise by the time of their opening.\n\n" + timeFilterHelp,
		Example: "  cartd checkouts list --order-id A-1042\n  cartd checkouts list --payment-reference pi_3Nq8Zk2eZvKYlo2C\n" +
			"  cartd checkouts list --newest-first --limit 20\n" +
			"  cartd checkouts list --completed-from 2026-03-01 --completed-before 2026-04-01 --csv > march.csv",
		Args: usageArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *apiClient, args []string) error {
		if asCSV && l.json {
			return usageError{errors.New("--csv and --json cannot be used together")}
		}
		if asCSV {
			l.printRow = printCheckoutRecord
		}
		if newestFirst {
			l.query.Set("order", "newest")
		}
		return l.print(cmd, c, args)
	})
	f := cmd.Flags()
	l.filter(f, "order-id", "only checkouts completed with this order `id`", parseNonEmpty)
	l.filter(f, "customer-id", "only checkouts of the customer with this `id`", parseCustomerID)
	l.filter(f, "email", "only checkouts with this email `address`, ignoring case", parseNonEmpty)
	l.filter(f, "cart-id", "only checkouts of the cart with this `id`", parseCartID)
	l.filter(f, "state", "only checkouts in this `state`: "+checkoutStates, parseCheckoutState)
	l.filter(f, "payment-state", "only checkouts whose payment is in this `state`: "+paymentStates, parsePaymentState)
	l.filter(f, "payment-reference", "only checkouts with this `reference` of the payment provider, in any attempt", parseNonEmpty)
	l.filter(f, "completed-from", "only checkouts completed at or after this `time`", parseTimeFilter)
	l.filter(f, "completed-before", "only checkouts completed before this `time`", parseTimeFilter)
	f.BoolVar(&newestFirst, "newest-first", false, "list the newest checkouts first")
	f.UintVar(&l.limit, "limit", 0, "stop after this many checkouts; 0 for all")
	f.BoolVar(&l.json, "json", false, "print each checkout in full, as a line of JSON")
	f.BoolVar(&asCSV, "csv", false, "print CSV for a spreadsheet, with a column for each type of adjustment")
	return cmd
}

// parseNonEmpty rejects an empty filter, which the API would ignore: an unset shell variable must not list every order.
func parseNonEmpty(text string) (string, error) {
	if text == "" {
		return "", errors.New("must not be empty")
	}
	return text, nil
}

func parseCartID(id string) (string, error) {
	if _, err := rules.ParseID(id); err != nil {
		return "", errors.New("not a cart id; cartd carts list shows the ids")
	}
	return id, nil
}

const checkoutStates = "open, completed, cancelled or expired"

func parseCheckoutState(text string) (string, error) {
	switch client.CheckoutState(text) {
	case client.CheckoutStateOpen, client.CheckoutStateCompleted, client.CheckoutStateCancelled, client.CheckoutStateExpired:
		return text, nil
	case "canceled":
		return string(client.CheckoutStateCancelled), nil
	}
	return "", errors.New("must be " + checkoutStates)
}

const paymentStates = "pending, completed, failed, cancelled or expired"

func parsePaymentState(text string) (string, error) {
	switch client.PaymentState(text) {
	case client.PaymentStatePending, client.PaymentStateCompleted, client.PaymentStateFailed, client.PaymentStateCancelled, client.PaymentStateExpired:
		return text, nil
	case "canceled":
		return string(client.PaymentStateCancelled), nil
	}
	return "", errors.New("must be " + paymentStates)
}

// printCheckoutRow prints one checkout as a table row, preceded by the header if first is set.
func printCheckoutRow(w io.Writer, c *client.Checkout, first bool) error {
	const row = "%-22s  %-9s  %-19s  %-19s  %14s  %-9s  %-16s  %s\n"
	if first {
		fmt.Fprintf(w, row, "CHECKOUT", "STATE", "OPENED (UTC)", "COMPLETED (UTC)", "TOTAL", "PAYMENT", "ORDER", "CUSTOMER")
	}
	total, payment := "-", "-"
	if c.Total != nil {
		total = c.Total.String()
	}
	if c.Payment != nil {
		payment = string(c.Payment.State)
	}
	_, err := fmt.Fprintf(w, row, c.ID, c.State, timeCell(&c.CreatedAt), cmp.Or(timeCell(c.CompletedAt), "-"), total, payment,
		printable(cmp.Or(orEmpty(c.OrderID), "-")), customerCell(c.CustomerID, c.Email))
	return err
}

// printCheckoutRecord prints one checkout as a CSV record, preceded by the header if first is set. The subtotal and the
// four types of adjustments add up to the total. Included tax is part of the other amounts.
func printCheckoutRecord(w io.Writer, c *client.Checkout, first bool) error {
	currency := c.Subtotal.Currency
	added := make(map[client.AdjustmentType]int64)
	var includedTax int64
	for _, a := range c.Adjustments {
		if !orEmpty(a.Included) {
			added[a.Type] += a.Amount.Amount
		} else if a.Type == client.AdjustmentTypeTax {
			includedTax += a.Amount.Amount
		}
	}
	var total, attempt string
	if c.Total != nil {
		total = c.Total.Decimal()
	}
	payment := orEmpty(c.Payment)
	if c.Payment != nil {
		attempt = strconv.Itoa(payment.Attempt)
	}
	address := orEmpty(cmp.Or(c.ShippingAddress, c.BillingAddress))
	var header, record []string
	for _, column := range [][2]string{
		{"checkout_id", textCell(c.ID)},
		{"state", textCell(string(c.State))},
		{"order_id", textCell(orEmpty(c.OrderID))},
		{"customer_id", textCell(orEmpty(c.CustomerID))},
		{"email", textCell(orEmpty(c.Email))},
		{"opened_utc", timeCell(&c.CreatedAt)},
		{"completed_utc", timeCell(c.CompletedAt)},
		{"currency", textCell(currency)},
		{"subtotal", c.Subtotal.Decimal()},
		{"discount", client.Money{Amount: added[client.AdjustmentTypeDiscount], Currency: currency}.Decimal()},
		{"shipping", client.Money{Amount: added[client.AdjustmentTypeShipping], Currency: currency}.Decimal()},
		{"tax", client.Money{Amount: added[client.AdjustmentTypeTax], Currency: currency}.Decimal()},
		{"fee", client.Money{Amount: added[client.AdjustmentTypeFee], Currency: currency}.Decimal()},
		{"total", total},
		{"included_tax", client.Money{Amount: includedTax, Currency: currency}.Decimal()},
		{"payment_attempt", attempt},
		{"payment_state", textCell(string(payment.State))},
		{"payment_reference", textCell(orEmpty(payment.Reference))},
		{"country", textCell(cmp.Or(address.Country, orEmpty(c.Country)))},
	} {
		header, record = append(header, column[0]), append(record, column[1])
	}
	if first {
		return csv.NewWriter(w).WriteAll([][]string{header, record})
	}
	return csv.NewWriter(w).WriteAll([][]string{record})
}

// textCell returns text as a CSV field that a spreadsheet does not evaluate: it puts an apostrophe before anything that
// starts like a formula. It also does so after a semicolon, at which spreadsheets in many countries split a line.
func textCell(text string) string {
	parts := strings.Split(printable(text), ";")
	for i, part := range parts {
		start := strings.TrimLeftFunc(part, func(r rune) bool { return r == '"' || unicode.IsSpace(r) })
		if strings.IndexAny(start, "=+-@＝＋－＠") == 0 {
			parts[i] = "'" + part
		}
	}
	return strings.Join(parts, ";")
}

func timeCell(t *time.Time) string {
	if t == nil {
		return ""
	}
	return t.UTC().Format(time.DateTime)
}

// orEmpty returns the value that p points to, or the zero value if p is nil.
func orEmpty[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

func checkoutsShowCommand(environ []string) *cobra.Command {
	var asJSON bool
	cmd := apiCommand(environ, &cobra.Command{
		Use:   "show ID",
		Short: "Show a checkout with its lines, total and payment",
	}, func(cmd *cobra.Command, c *apiClient, args []string) error {
		var encoded json.RawMessage
		if err := c.get(cmd.Context(), "/v1/checkouts/"+args[0], &encoded); err != nil {
			return err
		}
		if asJSON {
			return printJSON(cmd.OutOrStdout(), encoded, "  ")
		}
		var checkout client.Checkout
		if err := json.Unmarshal(encoded, &checkout); err != nil {
			return err
		}
		tasks, err := tasksOf(cmd.Context(), c, &checkout)
		if err != nil {
			fmt.Fprintln(cmd.ErrOrStderr(), err)
		}
		w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
		printCheckoutFacts(w, &checkout)
		printTasks(w, tasks)
		printReceipt(w, &checkout)
		return w.Flush()
	})
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return withIDArg("checkout", cmd)
}

func printCheckoutFacts(w io.Writer, c *client.Checkout) {
	printFact(w, "checkout", c.ID)
	printFact(w, "state", string(c.State))
	printFact(w, "sold by", orEmpty(c.SoldBy))
	printFact(w, "order", orEmpty(c.OrderID))
	printFact(w, "cart", c.CartID)
	if orEmpty(c.Erased) {
		printFact(w, "customer", "the shopper's personal data was erased")
	}
	printFact(w, "customer", orEmpty(c.CustomerID))
	printFact(w, "e-mail", orEmpty(c.Email))
	printFact(w, "ship to", addressLine(c.ShippingAddress))
	printFact(w, "bill to", addressLine(c.BillingAddress))
	printFact(w, "shipping", orEmpty(c.ShippingOption))
	printFact(w, "note", orEmpty(c.Note))
	printFact(w, "codes", strings.Join(c.DiscountCodes, ", "))
	printFact(w, "metadata", pairsLine(c.Metadata))
	printFact(w, "private", pairsLine(c.PrivateMetadata))
	for _, h := range c.Holds {
		printFact(w, "hold", describeHold(cmp.Or(orEmpty(h.Key), "(erased)"), h.Quantity, h.Limit))
	}
	printFact(w, "opened", inUTC(c.CreatedAt))
	if c.CompletedAt != nil {
		printFact(w, "completed", inUTC(*c.CompletedAt))
	} else {
		printFact(w, "expires", inUTC(c.ExpiresAt))
	}
	if p := c.Payment; p != nil {
		printFact(w, "payment", fmt.Sprintf("%s, started %s", describeAttempt(*p), inUTC(p.StartedAt)))
		printFact(w, "reference", orEmpty(p.Reference))
		printFact(w, "idempotency key", orEmpty(p.IdempotencyKey))
	}
	for _, p := range c.OtherPayments {
		printFact(w, "other payment", fmt.Sprintf("%s, reference %s", describeAttempt(p), orEmpty(p.Reference)))
	}
}

// describeAttempt returns the number and state of an attempt, and marks one that the payment endpoint created.
func describeAttempt(p client.Payment) string {
	notCreated := orEmpty(p.Managed) && p.State == client.PaymentStateFailed && p.Reference == nil
	if notCreated {
		return fmt.Sprintf("attempt %d, not created because the payment endpoint failed or refused", p.Attempt)
	}
	text := fmt.Sprintf("attempt %d, %s", p.Attempt, p.State)
	if orEmpty(p.Managed) {
		text += ", managed by cartd"
	}
	return text
}

// printReceipt prints the lines, adjustments and total, with the amounts in a column on the left.
func printReceipt(w io.Writer, c *client.Checkout) {
	row := func(amount *client.Money, text string) {
		cell := "-"
		if amount != nil {
			cell = amount.String()
		}
		fmt.Fprintf(w, "%14s  %s\n", cell, printable(text))
	}
	fmt.Fprintln(w)
	for _, line := range c.LineItems {
		row(line.Subtotal, fmt.Sprintf("%d × %s%s", line.Quantity, line.SKU, lineDetails(line)))
	}
	row(&c.Subtotal, "subtotal")
	for _, a := range c.Adjustments {
		kind := string(a.Type)
		if orEmpty(a.Included) {
			kind = "included " + kind
		}
		if a.DiscountCode != nil {
			kind += " " + *a.DiscountCode
		}
		row(&a.Amount, kind+": "+a.Label)
	}
	row(c.Total, "total")
}

func addressLine(a *client.Address) string {
	if a == nil {
		return ""
	}
	var parts []string
	for _, part := range []*string{a.Name, a.Company, a.Line1, a.Line2, a.PostalCode, a.City, a.Region, &a.Country, a.Phone, a.TaxID} {
		if part != nil {
			parts = append(parts, *part)
		}
	}
	return strings.Join(parts, ", ")
}

func pairsLine(pairs map[string]string) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(pairs)) {
		parts = append(parts, name+"="+pairs[name])
	}
	return strings.Join(parts, " ")
}

func checkoutsEraseCommand(environ []string) *cobra.Command {
	var dryRun bool
	erase := eraseCommand(environ, &cobra.Command{
		Use:   "erase ID",
		Short: "Permanently remove the personal data from a checkout",
		Long: "Remove the customer id, email, addresses, note and metadata from a checkout, and its line options unless its order\n" +
			"may still need them. An unpaid checkout is canceled. This cannot be undone. To erase all of a guest's data, run\n" +
			"cartd guests erase.\n\n" +
			"The command first warns of a pending payment, and of a paid order whose webhook is undelivered. It does not ask for\n" +
			"confirmation, so use --dry-run to see this before you erase.",
	}, func(cmd *cobra.Command, c *apiClient, id, query string) error {
		err := previewCheckoutErasure(cmd, c, id, dryRun)
		if dryRun {
			return err
		}
		if err != nil { // a checkout that cannot be read must still be erased
			fmt.Fprintln(cmd.ErrOrStderr(), err)
		}
		return eraseCheckout(cmd, c, id, query)
	})
	erase.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be erased")
	program.NoVariable(erase.Flags().Lookup("dry-run"))
	return withIDArg("checkout", erase)
}

func eraseCheckout(cmd *cobra.Command, c *apiClient, id, query string) error {
	response, err := c.exchange(cmd.Context(), http.MethodPost, "/v1/checkouts/"+id+"/erase"+query, http.StatusOK)
	if err != nil {
		return fmt.Errorf("the erasure was not confirmed: %w", err)
	}

	var remains client.Checkout
	if err := json.Unmarshal(response.body, &remains); err != nil {
		return fmt.Errorf("the erasure was not confirmed: the response of %s is not from the cartd API: %w", c.url, err)
	}
	if err := reportOptions(cmd.ErrOrStderr(), query, response.header, idsWithOptions(remains)); err != nil {
		return err
	}

	_, err = fmt.Fprintf(cmd.OutOrStdout(), "checkout %s is erased\n", id)
	return err
}
