package cli

import (
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"cartd/internal/base/program"
	"cartd/internal/ops/status"
)

// Exit codes of cartd status. It also exits with 0 if the region is healthy, and with 1 if no node responds.
const (
	exitAtRisk  exitCode = 3
	exitFailing exitCode = 4
)

const lateOrdersFlag = "fail-on-late-orders"

func membersCommand(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "members",
		Short: "Show a region's nodes as one node sees them",
		Long: "Show a region's nodes and links as the queried node sees them. That node is listed first. With several --admin\n" +
			"addresses, each node gets its own table. Exit with 1 if a node does not respond.",
	}
	statusQueryCommand(environ, cmd, func(w io.Writer, readings []status.Reading) error {
		// Only a node itself knows its release.
		region := status.Answers(withPeers(cmd.Context(), slices.Clone(readings)))
		for i, r := range status.Answers(readings) {
			if i > 0 {
				fmt.Fprintln(w)
			}
			status.WriteMembers(w, r.Status, region)
		}
		return status.Failures(readings)
	})
	cmd.AddCommand(forgetMemberCommand(environ))
	return cmd
}

func statusCommand(environ []string) *cobra.Command {
	var failOnLateOrders bool
	cmd := statusQueryCommand(environ, &cobra.Command{
		Use:   "status",
		Short: "Show a region's health and any problems",
		Long: "Report whether nodes accept writes and keep acknowledged writes safe, and list any problems. The report covers only\n" +
			"the queried nodes, so pass --all to check a whole region. That reports a lost node for a minute. To keep\n" +
			"reporting it, list every node in --admin instead.\n\n" +
			"Releases and settings that differ between the queried nodes are listed too. Only a different database changes the exit code.\n\n" +
			"Exit codes: 0 ok, 3 at risk (writes are accepted and safe, but one more failure may change that), 4 failing (a\n" +
			"node rejects writes), 1 no node responds, 2 invalid flags.",
	}, func(w io.Writer, readings []status.Reading) error {
		up := status.Answers(readings)
		if len(up) == 0 {
			return status.Failures(readings)
		}
		switch status.WriteSummary(w, up, readings) {
		case status.Failing:
			return exitFailing
		case status.AtRisk:
			return exitAtRisk
		}

		if failOnLateOrders && status.HasLateOrders(up) {
			fmt.Fprintf(w, "\n--%s: paid orders have not reached the shop\n", lateOrdersFlag)
			return exitAtRisk
		}
		return nil
	})

	cmd.Flags().BoolVar(&failOnLateOrders, lateOrdersFlag, false,
		"exit with 3 instead of 0 if the webhook of a paid order is over 10 minutes late, or was given up; ignored with --json")
	program.NoVariable(cmd.Flags().Lookup(lateOrdersFlag))
	return cmd
}

// statusQueryCommand adds --admin, --all and --json to cmd, and makes it fetch the nodes' statuses and print them with show.
// With --json, it prints the raw responses instead.
func statusQueryCommand(environ []string, cmd *cobra.Command, show func(io.Writer, []status.Reading) error) *cobra.Command {
	var c adminConfig
	var all bool
	cmd.Args = usageArgs(cobra.NoArgs)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := c.load(cmd, environ); err != nil {
			return err
		}
		readings, w := c.fetchStatuses(cmd.Context()), cmd.OutOrStdout()
		if all {
			readings = withPeers(cmd.Context(), readings)
		}
		if !c.json {
			return show(w, readings)
		}
		for _, r := range status.Answers(readings) {
			if _, err := w.Write(r.Raw); err != nil {
				return err
			}
		}
		return status.Failures(readings)
	}
	c.flags(cmd.Flags())
	cmd.Flags().BoolVar(&all, "all", false, "also query the other nodes of the region, through the nodes in --admin")
	program.NoVariable(cmd.Flags().Lookup("all"))
	return cmd
}
