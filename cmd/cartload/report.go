package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"cartd/internal/base/textfile"
	"cartd/internal/cartload/report"
	"cartd/internal/cartload/result"
)

func reportCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "report [flags] RESULT.json",
		Short: "Render a --json result as a single HTML file",
		Long: `Renders a result that cartload run or cartload replay wrote with --json. The page shows latency and throughput over time,
latency by percentile, the convergence lag if it was measured, the result tables and the setup. For a file written with
--rounds, it shows every round. For cartload launch, it shows the sales over time and each step. The page is self-contained.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, files []string) error {
			page, err := renderFile(files[0])
			if err == nil {
				if output == "" {
					output = strings.TrimSuffix(files[0], ".json") + ".html"
				}
				err = os.WriteFile(output, page, 0o666)
			}
			if err != nil {
				return &exit{exitFailed, err}
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "wrote", output) // not to stdout, which may be the report itself
			return nil
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", "", "`file` to write; RESULT.html if unset")
	return cmd
}

func renderFile(path string) ([]byte, error) {
	content, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if launch := result.ParseLaunch(content); launch != nil {
		return report.Launch(launch)
	}
	results, err := result.Parse(path, content)
	if err != nil {
		return nil, err
	}
	return report.HTML(slices.Concat(results.Runs, results.Against))
}
