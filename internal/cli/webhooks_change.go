package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/program"
)

func resendCommand(environ []string) *cobra.Command {
	change := eventChange{
		one: func(ctx context.Context, l *sqlledger.Ledger, id string) error { return l.Resend(ctx, id, time.Now()) },
		all: func(ctx context.Context, l *sqlledger.Ledger, f sqlledger.EventFilter) (int, error) {
			return l.ResendAll(ctx, f, time.Now())
		},
		oneDone: "is queued; a node with --webhook-url will send it", allDone: "webhooks queued",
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

	selectAll bool
	filter    sqlledger.EventFilter
}

func (c *eventChange) command(environ []string, cmd *cobra.Command) *cobra.Command {
	f := cmd.Flags()
	f.BoolVar(&c.selectAll, "all", false, "select every webhook that list shows")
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
		n, err := c.all(cmd.Context(), l, c.filter)
		fmt.Fprintf(cmd.OutOrStdout(), "%s: %d\n", c.allDone, n)
		return err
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
