package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"cartd/api/client"
	"cartd/cart/checkout"
)

// tasksOf returns the undelivered order and the open refunds of a checkout.
func tasksOf(ctx context.Context, c *apiClient, checkout *client.Checkout) ([]client.Task, error) {
	if checkout.State != client.CheckoutStateCompleted && checkout.Payment == nil {
		return nil, nil
	}
	var page client.TaskList // a checkout has fewer attempts than a page has tasks
	if err := c.get(ctx, "/v1/tasks?checkout_id="+checkout.ID, &page); err != nil {
		return nil, fmt.Errorf("cannot check for an undelivered order or an open refund: %w", err)
	}
	return page.Tasks, nil
}

func printTasks(w io.Writer, tasks []client.Task) {
	refund := func(t client.Task, state string) {
		printFact(w, "refund", fmt.Sprintf("attempt %d succeeded, and its refund is %s", orEmpty(t.Attempt), state))
	}
	for _, t := range tasks {
		switch checkout.TaskKind(t.Kind) {
		case checkout.TaskOrderUndelivered:
			printFact(w, "delivery", "the shop has not received this order: "+cmp.Or(orEmpty(t.Error), "its webhook waits to be sent"))
		case checkout.TaskRefundOwed:
			refund(t, "owed")
		case checkout.TaskRefundProcessing:
			refund(t, "in progress")
		case checkout.TaskRefundWithheld:
			refund(t, "withheld")
		}
	}
}

// previewCheckoutErasure warns if erasing a checkout would leave an order without an address. A dry run also shows the checkout.
func previewCheckoutErasure(cmd *cobra.Command, c *apiClient, id string, dryRun bool) error {
	var found client.Checkout
	if err := c.get(cmd.Context(), "/v1/checkouts/"+id, &found); err != nil {
		return fmt.Errorf("cannot preview the erasure: %w", err)
	}
	matches := []client.Checkout{found}
	if dryRun {
		if err := printMatches(cmd.OutOrStdout(), &client.GuestExport{Checkouts: matches}); err != nil {
			return err
		}
	}
	warnOfPendingPayments(cmd.ErrOrStderr(), matches)

	tasks, err := tasksOf(cmd.Context(), c, &found)
	isUndelivered := func(t client.Task) bool { return checkout.TaskKind(t.Kind) == checkout.TaskOrderUndelivered }
	if slices.ContainsFunc(tasks, isUndelivered) {
		warnOfUndelivered(cmd.ErrOrStderr(), []string{id})
	}
	return err
}
