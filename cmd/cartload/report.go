package main

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"cartd/internal/cartload/report"
	"cartd/internal/cartload/result"
)

func reportCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "report [flags] RESULT.json",
		Short: "Draw a result of --json as one HTML file",
		Long: `Draws a result that cartload run or cartload replay has written with --json: latencies and answers over time, latencies by
percentile, the convergence lag where it was measured, the tables, and what was measured. Of --rounds it draws each.

The page needs nothing beside itself.`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, files []string) error {
			results, err := result.Read(files[0])
			if err != nil {
				return &exit{exitFailed, err}
			}
			page, err := report.HTML(slices.Concat(results.Runs, results.Against))
			if err == nil {
				if output == "" {
					output = strings.TrimSuffix(files[0], ".json") + ".html"
				}
				err = os.WriteFile(output, page, 0o666)
			}
			if err != nil {
				return &exit{exitFailed, err}
			}
			return nil
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "`file` to write; without it RESULT.html")
	return cmd
}
