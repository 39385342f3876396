package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/cartload/checker"
	"cartd/internal/cartload/progress"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/verify"
)

// verifyFlags holds the flags of cartload verify.
type verifyFlags struct {
	verify.Options
	server      serverFlags
	out         outputFlags
	asserts     []string
	historyFile string
}

func verifyCommand() *cobra.Command {
	var f verifyFlags
	cmd := &cobra.Command{
		Use:   "verify [flags] [URL…]",
		Short: "Write to carts and check that no write is lost, undone or duplicated",
		Long: `Runs clients that write to shared carts and record a history of all responses, then compares the history with the carts.
This command checks correctness. To measure latency, use cartload run, which can verify at the same time (--verify).

Clients add, set, remove, clear and read. Each client uses the targets of one region, and retries a request that got no
response at another target with the same Idempotency-Key. A response must never be older than its client's earlier reads and
writes. At the end, all targets must converge within --converge, and each cart must match the history.

With several targets, it also reports the convergence lag: the time from a write's acknowledgement, and from its sending, until
the write appears in the cart's event stream at another target. That target is in another region if there are several.

Servers may be killed, restarted or partitioned during the run. A target that does not respond within --converge at the end is
reported as unreachable, and fails the verification. The other targets are still compared with each other and with the history.

Ctrl-C ends the writing early. The carts are still checked, and the exit code is 1 whatever the result. A second Ctrl-C quits.

Exit codes: 0 every acknowledged write is present exactly once; 1 the verification did not finish; 2 usage error; 3 it found a
violation, a target is unreachable at the end, or an --assert does not hold.`,
		Example: `  cartload verify --duration 1m --target http://10.0.0.7:8080 --target http://10.0.0.8:8080 --follow-ready
  cartload verify --target eu=http://10.0.0.7:8080 --target us=http://10.1.0.7:8080`,
		Args: targetArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.check(); err != nil {
				return err
			}
			conditions, err := parseAsserts(f.asserts, lagSource{verified: true, targets: f.server.targets})
			if err != nil {
				return err
			}
			for _, c := range conditions {
				if !c.Lag {
					return fmt.Errorf("--assert: %q: verify measures only convergence lag: %s", c.Text, result.LagHelp)
				}
			}
			return f.verify(cmd.Context(), conditions, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f.flags(cmd.Flags())
	return cmd
}

func (f *verifyFlags) flags(flags *pflag.FlagSet) {
	flags.SortFlags = false
	f.server.flags(flags, "all targets must converge by the end")
	flags.DurationVarP(&f.Duration, "duration", "d", 30*time.Second, "how long clients write")
	flags.Int64VarP(&f.Writes, "writes", "n", 0, "stop before --duration once this many writes are acknowledged; 0 means no limit")
	flags.IntVar(&f.Clients, "clients", 16, "number of clients across all targets, 1 to 10000; each has one request in flight")
	flags.IntVar(&f.Carts, "carts", 24, "number of carts in use, 1 to 10000; one in six belongs to a single client, and the rest are shared")
	flags.DurationVar(&f.Rest, "rest", 0, "average pause between a client's operations")
	flags.DurationVar(&f.Timeout, "timeout", checker.DefaultTimeout, "timeout of one attempt")
	flags.DurationVar(&f.RetryFor, "retry-for", checker.DefaultPatience, "how long a request is retried before it counts as a violation")
	flags.BoolVar(&f.FollowReady, "follow-ready", false,
		"poll each target's /readyz ten times per second, and send requests only to ready targets")
	flags.DurationVar(&f.Converge, "converge", 10*time.Second, "how long after the last response all targets may take to converge")
	flags.Uint64Var(&f.Seed, "seed", 0, "seed `number` for the clients' random choices, which does not fix their timing; 0 picks a new seed")
	flags.StringArrayVar(&f.asserts, "assert", nil, "`condition` that the convergence lag must meet: "+result.LagHelp+"; may be repeated")
	flags.StringVar(&f.historyFile, "ledger", "", "write the history of all writes to this `file`, one JSON object per line, with the start and outcome of each")
	f.out.flags(flags)
}

// besideLoad returns the options for a verification that runs during a load. It makes about 100 operations per second.
func besideLoad(seed uint64) verify.Options {
	var f verifyFlags
	f.flags(pflag.NewFlagSet("", pflag.ContinueOnError)) // sets the defaults
	f.Seed = seed
	f.Clients = 8
	f.Carts = 12
	f.Rest = 80 * time.Millisecond
	return f.Options
}

// check validates the flags.
func (f *verifyFlags) check() error {
	switch {
	case f.Duration <= 0:
		return fmt.Errorf("--duration %s must be above 0", f.Duration)
	case f.Writes < 0:
		return fmt.Errorf("--writes %d must not be negative", f.Writes)
	case f.Clients < 1 || f.Clients > 10_000:
		return fmt.Errorf("--clients %d must be between 1 and 10000", f.Clients)
	case f.Carts < 1 || f.Carts > 10_000:
		return fmt.Errorf("--carts %d must be between 1 and 10000", f.Carts)
	case f.Rest < 0:
		return fmt.Errorf("--rest %s must not be negative", f.Rest)
	case f.Timeout <= 0:
		return fmt.Errorf("--timeout %s must be above 0", f.Timeout)
	case f.RetryFor <= 0:
		return fmt.Errorf("--retry-for %s must be above 0", f.RetryFor)
	case f.Converge <= 0:
		return fmt.Errorf("--converge %s must be above 0", f.Converge)
	}
	return nil
}

// verify runs the verification and prints its result. It returns an error if the exit code must not be 0.
func (f *verifyFlags) verify(ctx context.Context, conditions []result.Condition, stdout, stderr io.Writer) error {
	e, err := f.server.engine(stderr)
	if err != nil {
		return err
	}
	if err := f.out.check(f.historyFile); err != nil {
		return err
	}
	if err := e.Servers.Check(ctx); err != nil {
		return &exit{exitFailed, err}
	}
	w, err := verify.Start(ctx, e.Servers, f.Options)
	if err != nil {
		return &exit{exitFailed, err}
	}
	defer w.Stop()
	stop := progress.Show(w, stderr)
	w.Await(ctx)
	stop()

	auditing := auditContext(ctx, stderr)
	v, err := w.Audit(auditing)
	if err != nil {
		return &exit{exitFailed, err}
	}
	stopped := context.Cause(ctx)
	if stopped != nil {
		v.Stopped = stopped.Error()
	}

	history := outputFile{f.historyFile, w.WriteHistory}
	if err := f.out.saveAndPrint(v, stdout, history); err != nil {
		return &exit{exitFailed, err}
	}

	r := result.Result{Verification: v}
	r.Judge(conditions)
	failure := checkFailure(r.Broken())
	switch {
	case stopped == nil:
		return failure
	case failure == nil:
		return &exit{exitFailed, stopped}
	}
	return &exit{exitFailed, fmt.Errorf("%w; %w", stopped, failure)}
}
