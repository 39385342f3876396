package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"cartd/internal/cartload/result"
)

func mergeCommand() *cobra.Command {
	var out outputFlags
	var asserts []string
	cmd := &cobra.Command{
		Use:   "merge [flags] RESULT.json…",
		Short: "Combine the results of generators that ran in parallel",
		Long: `Combines results that several generators wrote with --json, as if one generator had sent the whole load.

Counts and histograms are added, so the percentiles cover all requests. Timelines are aligned by the generators' clocks. A
server that several generators monitored counts once.

Exit codes: 0 the results were merged; 1 they cannot be merged; 2 usage error; 3 an --assert does not hold.`,
		Example: `  cartload merge eu.json us.json --json all.json`,
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, paths []string) error {
			conditions, err := parseAsserts(asserts, lagSource{})
			if err != nil {
				return err
			}
			if err := out.check(); err != nil {
				return err
			}
			runs, err := result.ReadRuns(paths)
			if err != nil {
				return &exit{exitFailed, err}
			}
			total, warnings, err := result.Merge(runs)
			if err != nil {
				return &exit{exitFailed, err}
			}
			for _, warning := range warnings {
				fmt.Fprintln(cmd.ErrOrStderr(), "cartload: warning: "+warning)
			}
			total.Judge(conditions)
			return out.finish(total, nil, cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringArrayVar(&asserts, "assert", nil,
		"`condition` that the merged result must meet: "+result.ConditionHelp+"; may be repeated")
	out.flags(cmd.Flags())
	return cmd
}
