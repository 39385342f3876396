package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"cartd/cart/checkout/postgres"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/program"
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
	l, err := postgres.OpenCommon(ctx, url, postgres.Options{URLFile: file, ReadOnly: true})
	if err != nil || access == readOnly {
		return l, err
	}
	if err := l.Close(); err != nil {
		return nil, err
	}
	return postgres.OpenCommon(ctx, url, postgres.Options{URLFile: file, FsyncElsewhere: p.fsync.elsewhere})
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

func resendCommand(environ []string) *cobra.Command {
	change := eventChange{
		one: func(ctx context.Context, l *sqlledger.Ledger, id string) error { return l.Resend(ctx, id, time.Now()) },
		all: func(ctx context.Context, l *sqlledger.Ledger, f sqlledger.EventFilter) (int, error) {
			return l.ResendAll(ctx, f, time.Now())
		},
		oneDone: "is queued; a node with --webhook-url will send it", allDone: "webhooks queued",
		allUsage: "select every webhook that list shows",
	}
	return change.command(environ, &cobra.Command{
		Use:   "resend [ID…]",
		Short: "Send webhooks again now, with ten new attempts",
		Long: "Queue webhooks for immediate delivery, with the same ids and ten new attempts. Besides the ids that list shows,\n" +
			"the command accepts checkout_opened_ID and checkout_completed_ID for any checkout, even after their delivery.",
	})
}

func discardCommand(environ []string) *cobra.Command {
	change := eventChange{
		one: func(ctx context.Context, l *sqlledger.Ledger, id string) error { return l.Discard(ctx, id) },
		all: func(ctx context.Context, l *sqlledger.Ledger, f sqlledger.EventFilter) (int, error) {
			return l.DiscardAll(ctx, f)
		},
		oneDone: "is discarded", allDone: "webhooks discarded",
		allUsage:    "select every webhook that list shows; those of paid orders also need --type " + string(sqlledger.Completed),
		keepsOrders: true,
	}
	return change.command(environ, &cobra.Command{
		Use:   "discard [ID…]",
		Short: "Delete undelivered webhooks without sending them",
	})
}

// eventChange implements a command that changes webhooks in the outbox: either those with the given ids, or all that
// match its filter flags.
type eventChange struct {
	one              func(context.Context, *sqlledger.Ledger, string) error
	all              func(context.Context, *sqlledger.Ledger, sqlledger.EventFilter) (int, error)
	oneDone, allDone string // success messages of one and all
	allUsage         string // help text of --all
	keepsOrders      bool   // --all leaves out checkout.completed, unless --type names it

	selectAll bool
	filter    sqlledger.EventFilter
}

func (c *eventChange) command(environ []string, cmd *cobra.Command) *cobra.Command {
	f := cmd.Flags()
	f.BoolVar(&c.selectAll, "all", false, c.allUsage)
	f.BoolVar(&c.filter.GivenUp, "given-up", false, "with --all, only webhooks that are no longer retried")
	f.StringVar((*string)(&c.filter.Type), "type", "", "with --all, only webhooks of this type, such as cart.abandoned")
	f.VisitAll(program.NoVariable)
	cmd.Args = usageArgs(func(_ *cobra.Command, ids []string) error { return c.check(ids) })
	return ledgerCommand(environ, readWrite, c.run, cmd)
}

func (c *eventChange) check(ids []string) error {
	switch types := sqlledger.EventTypes(); {
	case c.selectAll == (len(ids) > 0):
		return errors.New("give either the ids of webhooks or --all")
	case !c.selectAll && c.filter != (sqlledger.EventFilter{}):
		return errors.New("--type and --given-up need --all")
	case c.filter.Type != "" && !slices.Contains(types, c.filter.Type):
		return fmt.Errorf("--type is %q; it must be one of %v", c.filter.Type, types)
	}
	return nil
}

func (c *eventChange) run(cmd *cobra.Command, l *sqlledger.Ledger, ids []string) error {
	if len(ids) == 0 {
		return c.runOnAll(cmd, l)
	}
	var unknown []string
	for _, id := range ids {
		switch err := c.one(cmd.Context(), l, id); {
		case errors.Is(err, sqlledger.ErrNoEvent):
			unknown = append(unknown, id)
		case err != nil:
			return fmt.Errorf("%s: %w", id, err)
		default:
			fmt.Fprintln(cmd.OutOrStdout(), id, c.oneDone)
		}
	}
	if len(unknown) > 0 {
		return fmt.Errorf("%w: %s", sqlledger.ErrNoEvent, strings.Join(unknown, ", "))
	}
	return nil
}

func (c *eventChange) runOnAll(cmd *cobra.Command, l *sqlledger.Ledger) error {
	filter := c.filter
	if c.keepsOrders && filter.Type == "" {
		filter.Except = sqlledger.Completed
	}
	n, err := c.all(cmd.Context(), l, filter)
	fmt.Fprintf(cmd.OutOrStdout(), "%s: %d\n", c.allDone, n)
	if err != nil || filter.Except == "" {
		return err
	}
	return reportKeptOrders(cmd, l, sqlledger.EventFilter{Type: filter.Except, GivenUp: filter.GivenUp})
}

// reportKeptOrders prints the number of webhooks that kept selects, if there are any, and how to get rid of them.
func reportKeptOrders(cmd *cobra.Command, l *sqlledger.Ledger, kept sqlledger.EventFilter) error {
	events, err := l.Undelivered(cmd.Context())
	if err != nil {
		return fmt.Errorf("count the webhooks of paid orders: %w", err)
	}
	events = slices.DeleteFunc(events, func(e sqlledger.Event) bool { return !kept.Matches(e) })
	if len(events) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "webhooks of paid orders kept: %d; your shop may not have these orders, so send them with "+
			"cartd webhooks resend --all; to discard them too, add --type %s\n", len(events), kept.Type)
	}
	return nil
}
