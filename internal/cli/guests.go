package cli

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"cartd/api/client"
	"cartd/internal/base/program"
)

func guestsCommand(environ []string) *cobra.Command {
	cmd := parentCommand("guests", "Export or erase a guest's data by email address")
	const matchHelp = "Email addresses are not verified, so the command first shows the matches and asks for confirmation. Letter case is\n" +
		"ignored, and a domain may be in Unicode or Punycode. Customers' carts and checkouts are left out; use cartd customers\n" +
		"for those."
	var g guestCommands
	cmd.AddCommand(apiCommand(environ, &cobra.Command{
		Use:     "export EMAIL",
		Short:   "Print all of a guest's data as JSON",
		Long:    "Print a guest's carts, checkouts and queued cart.abandoned events as JSON.\n\n" + matchHelp,
		Example: "  cartd guests export ada@example.com > ada.json",
	}, g.export), eraseCommand(environ, &cobra.Command{
		Use:   "erase EMAIL",
		Short: "Permanently erase a guest in all regions",
		Long: "Erase a guest's carts, queued cart.abandoned events, and personal data in checkouts, and cancel the unpaid checkouts.\n" +
			"This cannot be undone. If the command fails, run it again. It also fails if a region was not searched; run it again once\n" +
			"that region is back.\n\n" + matchHelp,
	}, g.erase))
	for _, sub := range cmd.Commands() {
		sub.Args = usageArgs(cobra.ExactArgs(1))
		sub.Flags().BoolVar(&g.yes, "yes", false, "do not ask for confirmation")
		program.NoVariable(sub.Flags().Lookup("yes"))
	}
	return cmd
}

// guestCommands holds the flags that the commands for guests share.
type guestCommands struct{ yes bool }

func guestPath(email string) string { return "/v1/guests?email=" + url.QueryEscape(email) }

func (g *guestCommands) export(cmd *cobra.Command, c *apiClient, args []string) error {
	out := &heldOutput{to: io.Discard} // nothing is printed before the confirmation
	if g.yes {
		out.to = cmd.OutOrStdout()
	}
	found, err := review(cmd, c, args[0], out)
	if err != nil {
		return err
	}
	warnOfUnsearched(cmd.ErrOrStderr(), found.header)
	if !found.empty() {
		if err := g.confirm(cmd, "Export this data?"); err != nil {
			return err
		}
	}

	if out.started && !g.yes {
		return exportAgain(cmd, c, args[0], found)
	}
	out.to = cmd.OutOrStdout()
	return out.flush()
}

var errMoreMatches = errors.New("the guest has new matches that were not confirmed, so discard any output and repeat the command")

// exportAgain prints an export that was too large to hold during its confirmation.
func exportAgain(cmd *cobra.Command, c *apiClient, email string, confirmed *exportSummary) error {
	out := &heldOutput{to: cmd.OutOrStdout()}
	found, err := c.readExport(cmd.Context(), guestPath(email), out)
	if err != nil {
		return err
	}
	if found.header.Get(unsearchedHeader) != confirmed.header.Get(unsearchedHeader) {
		warnOfUnsearched(cmd.ErrOrStderr(), found.header)
	}

	shown := confirmed.ids()
	for id := range found.ids() {
		if !shown[id] {
			return errMoreMatches
		}
	}
	return out.flush()
}

func (g *guestCommands) erase(cmd *cobra.Command, c *apiClient, email, query string) error {
	matches, err := review(cmd, c, email, nil)
	if err != nil {
		return err
	}
	if matches.empty() {
		return checkAllSearched(cmd.ErrOrStderr(), matches.header)
	}
	warnOfUndelivered(cmd.ErrOrStderr(), matches.UndeliveredCheckoutIDs)
	warnOfPendingPayments(cmd.ErrOrStderr(), matches.Checkouts)
	if err := g.confirm(cmd, "Erase this data permanently?"); err != nil {
		return err
	}
	path := guestPath(email) + strings.Replace(query, "?", "&", 1)
	response, err := c.exchange(cmd.Context(), http.MethodDelete, path, http.StatusNoContent)
	missedRegion := response.status == http.StatusConflict && response.header.Get(unsearchedHeader) != ""
	if err != nil && !missedRegion {
		return fmt.Errorf("the erasure was not confirmed: %w", err)
	}

	withOptions := append(idsWithOptions(matches.Checkouts...), matches.SameAddressCheckoutIDs...)
	optionsErr := reportOptions(cmd.ErrOrStderr(), query, response.header, withOptions)
	warnOfRemaining(cmd.ErrOrStderr(), response.header, matches.UncertainCheckoutIDs, matches.UncertainCartIDs)
	if err := errors.Join(checkAllSearched(cmd.ErrOrStderr(), response.header), optionsErr); err != nil {
		return err
	}

	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is erased\n", printable(email))
	return err
}

// checkAllSearched returns an error if a guest's erasure may have missed a region. Unlike a customer's, it does not reach that
// region later.
func checkAllSearched(w io.Writer, header http.Header) error {
	if header.Get(unsearchedHeader) == "" {
		return nil
	}

	warnOfUnsearched(w, header)
	done := "nothing was found in the others"
	if header.Get("Cart-Erasure") == "erased" {
		done = "the matches above are erased"
	}
	return fmt.Errorf("the erasure is incomplete, because a region was not searched; %s; repeat it once that region is back", done)
}

// review fetches a guest's export as [apiClient.readExport] does, and shows the matches on standard error.
func review(cmd *cobra.Command, c *apiClient, email string, out io.Writer) (*exportSummary, error) {
	matches, err := c.readExport(cmd.Context(), guestPath(email), out)
	if err != nil {
		return nil, err
	}
	if matches.empty() {
		fmt.Fprintln(cmd.ErrOrStderr(), "no guest has this email address; cartd carts list --email also finds customers")
		warnOfUncertain(cmd.ErrOrStderr(), matches.UncertainCheckoutIDs, matches.UncertainCartIDs)
		return matches, nil
	}
	if err := printMatches(cmd.ErrOrStderr(), &matches.GuestExport); err != nil {
		return nil, err
	}
	warnOfSameAddress(cmd.ErrOrStderr(), matches.SameAddressCheckoutIDs)
	warnOfUncertain(cmd.ErrOrStderr(), matches.UncertainCheckoutIDs, matches.UncertainCartIDs)
	return matches, nil
}

var errDeclined = errors.New("nothing was done; answer y, or pass --yes")

func (g *guestCommands) confirm(cmd *cobra.Command, question string) error {
	if !g.yes && !confirm(cmd, question) {
		return errDeclined
	}
	return nil
}

// printMatches prints a row for each match. Postal addresses help to tell whether all of them are one person's.
func printMatches(to io.Writer, matches *client.GuestExport) error {
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "MATCH\tID\tSTATE\tTIME (UTC)\tADDRESS")
	row := func(kind, id, state string, at time.Time, address *client.Address) {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", kind, id, state, timeCell(&at), printable(cmp.Or(addressLine(address), "-")))
	}
	for _, c := range matches.Carts {
		row("cart", c.ID, string(c.State), c.UpdatedAt, cmp.Or(c.ShippingAddress, c.BillingAddress))
	}
	for _, c := range matches.Checkouts {
		state := string(c.State)
		if orEmpty(c.Payment).State == client.PaymentStatePending {
			state += ", payment pending"
		}
		row("checkout", c.ID, state, c.CreatedAt, cmp.Or(c.ShippingAddress, c.BillingAddress))
	}
	for _, e := range matches.Events {
		row("event", e.ID, "queued", e.Data.UpdatedAt, cmp.Or(e.Data.ShippingAddress, e.Data.BillingAddress))
	}
	return w.Flush()
}

// confirm asks a question, and reports whether the answer is yes. An interrupt or the end of the input means no.
func confirm(cmd *cobra.Command, question string) bool {
	fmt.Fprintf(cmd.ErrOrStderr(), "\n%s [y/N] ", question)
	answers := make(chan string, 1)
	go func() { // a read from a terminal cannot be canceled, so after an interrupt this ends with the process
		input := bufio.NewScanner(cmd.InOrStdin())
		input.Scan()
		answers <- strings.ToLower(strings.TrimSpace(input.Text()))
	}()
	select {
	case answer := <-answers:
		return answer == "y" || answer == "yes"
	case <-cmd.Context().Done():
		return false
	}
}
