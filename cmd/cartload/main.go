// Command cartload load-tests cartd and verifies that it keeps every write.
//
// This package holds only the command line: one file per command, flags*.go for shared flags, help.go for their
// groups, and output.go for result files. The packages in internal/cartload do the work; its doc.go gives
// an overview.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"cartd/internal/base/program"
)

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1 // the run did not finish
	exitUsage  = 2
	exitWrong  = 3 // a check failed: carts differ, too much was sold, requests were rejected or not acknowledged, or an --assert does not hold
)

// exit is an error with an exit code. Any other error from a command is treated as a usage error.
type exit struct {
	code int
	err  error
}

func (e *exit) Error() string { return e.err.Error() }
func (e *exit) Unwrap() error { return e.err }

// checkFailure returns an error with the code exitWrong and the given text, or nil if the text is empty.
func checkFailure(what string) error {
	if what == "" {
		return nil
	}
	return &exit{exitWrong, errors.New(what)}
}

func main() {
	cobra.EnableCommandSorting = false // list the most common commands first
	ctx, stop := watchSignals()
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// run executes the command line args and returns the exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := &cobra.Command{
		Use:   "cartload",
		Short: "Load-test cartd and verify that it keeps every write",
		Long: `Load-tests cartd and verifies that it keeps every write.

cartload needs a server. 'cartd serve --dev' starts one at the default target, http://127.0.0.1:8080; use --target for others.
Flags and URLs without a command are passed to cartload run. Numbers may end in k or m, as in 10k.
Every flag can also be set with an environment variable CARTLOAD_<FLAG>, as in CARTLOAD_RATE=1k.`,
		Example: `  cartload --rate 1k
  cartload run http://10.0.0.7:8080 --against http://10.0.0.8:8080 --fail-if 'p99>+10%'
  cartload find-max --slo 'p99<20ms,err<0.1%'
  cartload verify --target http://10.0.0.7:8080 --target http://10.0.0.8:8080`,
		Args:          cobra.NoArgs,
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			return cmp.Or(flagsFromEnv(cmd.Flags()), checkLists(cmd.Flags()))
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", fmt.Sprintf(".FlagUsagesWrapped %d", helpWidth)))
	root.AddCommand(runCommand(), findMaxCommand(), verifyCommand(), replayCommand(), launchCommand(), compareCommand(),
		mergeCommand(), reportCommand(), calibrateCommand(), idleCommand())
	program.AddCommands(root, root.Args)
	groupFlags(root)
	for _, cmd := range root.Commands() {
		cmd.Flags().VisitAll(acceptUnits)
	}
	root.SetArgs(append([]string{}, withCommand(root, args)...)) // for nil, cobra would read os.Args

	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}

	message := strings.ReplaceAll(err.Error(), "\n", " ")
	if strings.HasPrefix(message, "unknown ") {
		message += "; see " + cmd.CommandPath() + " --help"
	}
	fmt.Fprintf(stderr, "cartload: %s\n", message)
	if e, ok := errors.AsType[*exit](err); ok {
		return e.code
	}
	return exitUsage
}
