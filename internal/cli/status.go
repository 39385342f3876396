package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"cartd/internal/ops/status"
)

// Exit codes of status, beside 0 where all is fine and 1 where no node answers.
const (
	exitAtRisk  exitCode = 3
	exitFailing exitCode = 4
)

func membersCommand(environ []string) *cobra.Command {
	return statusQueryCommand(environ, &cobra.Command{
		Use:   "members",
		Short: "Show the nodes of a region, as one of them sees them",
		Long: "Show the nodes of a region and the links with them, as the node sees them that is asked, which comes first.\n" +
			"With several --admin there is a table for each. Exit code 1: a node does not answer.",
	}, func(w io.Writer, readings []status.Reading) error {
		for i, r := range status.Answers(readings) {
			if i > 0 {
				fmt.Fprintln(w)
			}
			status.WriteMembers(w, r.Status)
		}
		return status.Failures(readings)
	})
}

func statusCommand(environ []string) *cobra.Command {
	return statusQueryCommand(environ, &cobra.Command{
		Use:   "status",
		Short: "Show a region's health and any problems",
		Long: "Tell whether nodes keep the promise that an acknowledged write is not lost, and take writes; and what is\n" +
			"short if not. It is about the nodes that are asked: give --admin of all of a region to learn of all.\n\n" +
			"Exit codes: 0 ok, 3 at risk (writes are safe and taken, and the next failure may change that), 4 failing (a\n" +
			"node refuses writes), 1 no node answers, 2 wrong flags.",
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
		return nil
	})
}

// askingCommand makes a command of one that asks nodes for their status and shows what they say.
func statusQueryCommand(environ []string, cmd *cobra.Command, show func(io.Writer, []status.Reading) error) *cobra.Command {
	var c adminConfig
	cmd.Args = usageArgs(cobra.NoArgs)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := fromEnvironment(cmd, environ); err != nil {
			return usageError{err}
		}
		if err := c.check(); err != nil {
			return usageError{err}
		}
		readings, w := c.fetchStatuses(cmd.Context()), cmd.OutOrStdout()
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
	return cmd
}
