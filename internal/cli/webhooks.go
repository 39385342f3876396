package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"cartd/cart/checkout/postgres"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
)

func webhooksCommand(environ []string) *cobra.Command {
	cmd := parentCommand("webhooks", "List, resend or discard undelivered webhooks")
	list := ledgerCommand(environ, readOnly, listWebhooks, &cobra.Command{
		Use:   "list",
		Short: "List pending and failed webhooks, oldest first",
		Args:  usageArgs(cobra.NoArgs),
	})
	list.Flags().Bool("json", false, "print each webhook as a line of JSON")
	cmd.AddCommand(list, resendCommand(environ), discardCommand(environ))
	return cmd
}

// ledgerAccess says whether a command changes the ledger.
type ledgerAccess bool

const readOnly, readWrite ledgerAccess = false, true

// ledgerCommand adds the store flags to cmd, and makes it run work on the ledger that serve would use with the same
// settings.
func ledgerCommand(
	environ []string, access ledgerAccess, work func(*cobra.Command, *sqlledger.Ledger, []string) error, cmd *cobra.Command,
) *cobra.Command {
	var p ledgerConfig
	p.flags(cmd.Flags())
	cmd.Flags().StringVar(&p.ledgerURL, ledgerURLFlag, "", "PostgreSQL database of the ledger, if it is separate from the carts")
	p.urlFiles.flags(cmd.Flags())
	if access == readWrite {
		p.fsync.flags(cmd.Flags())
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := fromEnvironment(cmd, environ)
		if err == nil {
			err = p.check(cmd.Flags().Changed)
		}
		if err != nil {
			return usageError{err}
		}
		if p.ledgerURL == "" && p.databaseURL == "" {
			warnIfRetired(cmd.ErrOrStderr(), p.dataDir)
		}
		l, err := p.open(cmd.Context(), access)
		if err != nil {
			return err
		}
		return errors.Join(work(cmd, l, args), l.Close())
	}
	return cmd
}

// ledgerConfig holds the flags that determine which ledger a command opens.
type ledgerConfig struct{ storeConfig }

func (p *ledgerConfig) check(given func(flag string) bool) error {
	switch {
	case given(ledgerURLFlag):
		return checkLedgerURL(p.ledgerURL)
	case given(databaseURLFlag):
		return checkDatabaseURL(p.databaseURL)
	}
	return p.storeConfig.check(given)
}

// open opens an existing ledger, and fails if there is none. It first opens a PostgreSQL ledger read-only, because
// opening it for writing would create the tables.
func (p *ledgerConfig) open(ctx context.Context, access ledgerAccess) (*sqlledger.Ledger, error) {
	url := cmp.Or(p.ledgerURL, p.databaseURL)
	if url == "" {
		return sqlite.OpenExisting(ctx, p.dataDir)
	}
	file := p.urlFiles.ofLedger(p.ledgerURL)
	l, err := postgres.Open(ctx, url, postgres.Options{URLFile: file, ReadOnly: true})
	if err != nil || access == readOnly {
		return l, err
	}
	if err := l.Close(); err != nil {
		return nil, err
	}
	return postgres.Open(ctx, url, postgres.Options{URLFile: file, FsyncElsewhere: p.fsync.elsewhere})
}

func listWebhooks(cmd *cobra.Command, l *sqlledger.Ledger, _ []string) error {
	events, err := l.Undelivered(cmd.Context())
	if err != nil {
		return err
	}
	if asJSON, _ := cmd.Flags().GetBool("json"); asJSON { // cannot fail: list declares the flag
		return printWebhooksAsJSON(cmd.OutOrStdout(), events)
	}
	if len(events) == 0 {
		_, err := fmt.Fprintln(cmd.OutOrStdout(), "no pending or failed webhooks")
		return err
	}
	w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "ID\tOCCURRED\tTRIES\tNEXT TRY\tLAST FAILURE")
	for _, e := range events {
		next := "given up"
		if !e.Due.IsZero() {
			next = e.Due.Format(time.RFC3339)
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\n", e.ID, e.At.Format(time.RFC3339), e.Tries, next, cmp.Or(e.Failure, "-"))
	}
	return w.Flush()
}

func printWebhooksAsJSON(w io.Writer, events []sqlledger.Event) error {
	type line struct {
		ID          string    `json:"id"`
		Type        string    `json:"type"`
		CartID      string    `json:"cart_id"`
		Timestamp   time.Time `json:"timestamp"`
		Tries       int       `json:"tries"`
		GivenUp     bool      `json:"given_up"`
		NextTry     time.Time `json:"next_try,omitzero"`
		LastFailure string    `json:"last_failure,omitempty"`
	}
	out := json.NewEncoder(w)
	for _, e := range events {
		if err := out.Encode(line{e.ID, string(e.Type), e.Cart.String(), e.At, e.Tries, e.Due.IsZero(), e.Due, e.Failure}); err != nil {
			return err
		}
	}
	return nil
}
