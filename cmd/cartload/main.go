// Command cartload puts load on cartd and verifies what cartd kept of it.
//
// This package has the command line: a file for each command, and flags*.go for what they share. The work is done by the packages
// in internal/cartload, whose doc.go walks through them.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"cartd/internal/base/program"
)

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1 // the run did not come to its end
	exitUsage  = 2
	exitWrong  = 3 // what was to hold does not: carts differ, or requests were refused or not acknowledged, or an --assert is broken
)

// exit is an error with an exit code; any other error of a command is one of usage.
type exit struct {
	code int
	err  error
}

func (e *exit) Error() string { return e.err.Error() }
func (e *exit) Unwrap() error { return e.err }

// broken returns the error for what does not hold, and nil if that is nothing.
func checkFailure(what string) error {
	if what == "" {
		return nil
	}
	return &exit{exitWrong, errors.New(what)}
}

func main() {
	cobra.EnableCommandSorting = false // the first ones are those that most want
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// helpWidth is that of the flags in a help, in columns.
const helpWidth = 120

// run is the whole program without the process around it.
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
	root.AddCommand(runCommand(), findMaxCommand(), verifyCommand(), replayCommand(), compareCommand(), mergeCommand(), reportCommand(), calibrateCommand(), idleCommand())
	program.AddCommands(root, root.Args)
	for _, cmd := range root.Commands() {
		cmd.Flags().VisitAll(acceptUnits)
	}
	root.SetArgs(withCommand(root, args))

	err := root.ExecuteContext(ctx)
	if err == nil {
		return exitOK
	}
	fmt.Fprintf(stderr, "cartload: %s\n", strings.ReplaceAll(err.Error(), "\n", " "))
	var e *exit
	if errors.As(err, &e) {
		return e.code
	}
	return exitUsage
}
