package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/cartload/compare"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/shop"
	"cartd/internal/cartload/verify"
)

// runFlags holds the flags of cartload run.
type runFlags struct {
	loadFlags
	rate      string
	duration  time.Duration
	stages    string
	warmUp    time.Duration
	closed    bool
	asserts   []string
	verify    bool
	logs      []string
	out       outputFlags
	count     int64
	earlyStop bool
	roundFlags
}

func runCommand() *cobra.Command {
	var f runFlags
	cmd := &cobra.Command{
		Use:   "run [flags] [URL…]",
		Short: "Send shopper requests at a given rate and measure their latency",
		Long: `Sends shopper requests at a given rate and measures their latency.

By default the load is open-loop: requests are scheduled at --rate regardless of responses, because users do not wait for each
other. Latency is measured from the time a request was due, so it includes queueing behind a stalled server. Failed requests
are included too. The result also shows the latency from the time of sending, the wait for a free connection, and the
generator's own delay. A request that gets no free connection within --timeout is dropped and counts as failed.

With --closed the load is closed-loop: each connection sends its next request as soon as it has a response. This finds the
servers' maximum throughput, but its latencies leave out the time that users would wait (coordinated omission). The rate
cannot exceed --connections divided by the response time, so slow or distant servers need more connections.

Each shopper has a cart with its own set of products, and echoes Cart-Context. Requests are never retried. Carts are created
before measurement starts.

With --against, the load alternates between two sets of servers, and the results are compared as in cartload compare. The
targets are the old side and --against is the new side.

Exit codes: 0 the run finished, even if requests failed; 1 it did not finish, or has too little data for a --fail-if; 2 usage
error; 3 an --assert does not hold, a --fail-if is met, or --verify found a violation or an unreachable target.`,
		Example: `  cartload run --rate 1k --duration 1m
  cartload run --stages 0:2k:30s,2k:2k:1m --arrivals poisson --mix browse=9,add=1
  cartload run --target eu=http://10.0.0.7:8080 --target us=http://10.1.0.7:8080 --weights eu=3,us=1 --shoppers roaming
  cartload run --closed -c 32 -n 100k
  cartload run http://10.0.0.7:8080 --against http://10.0.0.8:8080 --rounds 5 --fail-if 'p99>+10%'`,
		Args: targetArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.count > 0 && !cmd.Flags().Changed("duration") {
				f.duration = meter.Forever
			}
			p, err := f.plan(cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			if f.closed {
				fmt.Fprintln(cmd.ErrOrStderr(), "cartload: a closed load pauses while a server stalls, so its latencies leave out the time that users would wait")
			}
			return p.run(cmd.Context(), cmd.OutOrStdout())
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.rate, "rate", "100", "`requests` per second, such as 200, 1.5k or 600/m")
	flags.DurationVarP(&f.duration, "duration", "d", 30*time.Second, "how long to send requests, not counting --warm-up")
	flags.Int64VarP(&f.count, "requests", "n", 0, "stop after this `number` of requests, up to 100m; there is no time limit unless --duration or --stages is given")
	flags.StringVar(&f.stages, "stages", "", "rate `stages` to use instead of --rate and --duration, each FROM:TO:DURATION, such as 0:1k:30s,1k:1k:1m; the rate changes linearly within a stage")
	flags.DurationVar(&f.warmUp, "warm-up", 0, "how long to send at the initial rate before measuring")
	flags.BoolVar(&f.closed, "closed", false, "closed loop: instead of following a rate, each connection sends its next request as soon as it has a response, for --duration")
	flags.StringArrayVar(&f.asserts, "assert", nil,
		"`condition` that the result must meet: "+result.ConditionHelp+"; with --verify also "+result.LagHelp+"; may be repeated")
	flags.BoolVar(&f.earlyStop, "early-stop", true, "stop as soon as an --assert can no longer hold")
	flags.BoolVar(&f.verify, "verify", false,
		"also run cartload verify during the load, on separate carts; adds about 100 operations per second")
	flags.StringArrayVar(&f.logs, "log", nil, logHelp)
	f.out.flags(flags)
	f.roundFlags.flags(flags)
	f.loadFlags.flags(flags)
	return cmd
}

// maxRequests limits --requests, because finding the time of the last request iterates over all of them.
const maxRequests = 100_000_000

// rates validates the rate flags and returns the stages of the load. A closed load uses only their duration.
func (f *runFlags) rates() ([]driver.Stage, error) {
	rate, err := driver.ParseRate(f.rate)
	switch {
	case err != nil:
		return nil, fmt.Errorf("--rate: %w", err)
	case rate == 0:
		return nil, errors.New("--rate is 0")
	case f.duration <= 0:
		return nil, fmt.Errorf("--duration %s must be above 0", f.duration)
	case f.count < 0 || f.count > maxRequests:
		return nil, fmt.Errorf("--requests %d must be between 1 and 100m", f.count)
	case f.warmUp < 0:
		return nil, fmt.Errorf("--warm-up %s must not be negative", f.warmUp)
	case f.closed && f.stages != "":
		return nil, errors.New("--closed has no rate and cannot be combined with --stages")
	case f.stages == "":
		return []driver.Stage{{From: rate, To: rate, For: f.duration}}, nil
	}
	stages, err := driver.ParseStages(f.stages)
	if err != nil {
		return nil, fmt.Errorf("--stages: %w", err)
	}
	if f.warmUp > 0 && stages[0].From == 0 {
		return nil, errors.New("--warm-up uses the initial rate, which is 0 with these --stages")
	}
	return stages, nil
}

// plan is a run whose flags have been validated and parsed.
type plan struct {
	*runFlags
	load       meter.Load
	conditions []result.Condition
	thresholds []compare.Threshold
	sides      []meter.Engine // the engine for --target, then the one for --against, if any
}

func (f *runFlags) plan(stderr io.Writer) (*plan, error) {
	stages, err := f.rates()
	if err != nil {
		return nil, err
	}
	e, err := f.check(stderr)
	if err != nil {
		return nil, err
	}
	p := &plan{runFlags: f, load: meter.Load{Schedule: f.schedule(stages...), Closed: f.closed}, sides: []meter.Engine{e}}
	if f.closed {
		p.load.Schedule.Count = f.count
	} else if f.count > 0 {
		p.load.Schedule = p.load.Schedule.First(f.count)
	}
	p.conditions, err = parseAsserts(f.asserts, lagSource{verified: f.verify, targets: f.server.targets})
	if err != nil {
		return nil, err
	}
	if f.earlyStop {
		p.load.While = p.conditions
	}
	if err := cmp.Or(p.checkRounds(), meter.CheckLogs(f.logs)); err != nil {
		return nil, err
	}
	return p, f.out.check(f.logs...)
}

// run executes all rounds and prints the result. It returns an error if the exit code must not be 0.
func (p *plan) run(ctx context.Context, stdout io.Writer) error {
	var sides []*shop.Generator
	for _, e := range p.sides {
		g, err := shop.Open(ctx, p.options, e)
		if err != nil {
			return &exit{exitFailed, err}
		}
		defer g.Close()
		sides = append(sides, g)
	}
	files, err := meter.OpenLogs(p.logs)
	if err != nil {
		return &exit{exitFailed, err}
	}
	if p.hasRounds() {
		results, err := p.runRounds(ctx, sides, files, stdout)
		return p.finishRounds(results, errors.Join(err, files.Close()), stdout)
	}
	r, err := p.runOnce(ctx, sides[0], files)
	if err = errors.Join(err, files.Close()); r == nil {
		return &exit{exitFailed, err}
	}
	return p.out.finish(r, err, stdout)
}

// hasRounds reports whether the load runs more than once.
func (p *plan) hasRounds() bool { return p.rounds > 1 || len(p.sides) > 1 }

// runOnce runs one load, including its warm-up and verification. The result is nil if the measured load never started.
func (p *plan) runOnce(ctx context.Context, g *shop.Generator, files *meter.Logs) (r *result.Result, err error) {
	g.Logs, g.Lags = nil, nil
	if p.warmUp > 0 {
		rate := p.load.Schedule.Stages[0].From
		if _, err = g.Run(ctx, meter.Load{Schedule: p.steady(rate, p.warmUp), Closed: p.closed, Title: "warming up"}); err != nil {
			return nil, err
		}
	}
	var w *verify.Verifier
	if p.verify {
		w, err = verify.Start(ctx, g.Servers, besideLoad(p.options.Seed))
		if err != nil {
			return nil, err
		}
		defer w.Stop()
		g.Lags = w.Lags
	}
	g.Logs = files
	r, err = g.Run(ctx, p.load)

	keepsPartialResult := isInterrupt(err) && !p.hasRounds() // an unfinished round is discarded
	switch {
	case w == nil:
	case err == nil:
		r.Verification, err = w.Audit(ctx)
	case keepsPartialResult:
		auditing := auditContext(ctx, g.Stderr)
		v, auditErr := w.Audit(auditing)
		r.Verification = v
		err = errors.Join(err, auditErr)
	}

	r.Setup["warm-up"], r.Setup["verify"] = p.warmUp.String(), strconv.FormatBool(p.verify)
	r.Judge(p.conditions)
	return r, err
}

// roundFlags holds the flags for repeating a load and comparing two sets of servers.
type roundFlags struct {
	rounds                 int
	against, againstAdmins []string
	failIf                 []string
}

func (f *roundFlags) flags(flags *pflag.FlagSet) {
	flags.IntVar(&f.rounds, "rounds", 0, "number of times to run the load, up to 1000; if unset, once, or 5 times with --against")
	flags.StringSliceVar(&f.against, "against", nil,
		"base `[REGION=]URL` of the new servers, which alternate with the targets; may be repeated")
	flags.StringSliceVar(&f.againstAdmins, "against-admin", nil, "admin `URL` of an --against node, like --admin; may be repeated")
	flags.StringArrayVar(&f.failIf, "fail-if", nil, "with --against: "+failIfHelp)
}

// checkRounds validates the round flags and adds the engine for --against to p.sides.
func (p *plan) checkRounds() (err error) {
	switch {
	case p.rounds < 0 || p.rounds > 1000:
		return fmt.Errorf("--rounds %d must be between 1 and 1000", p.rounds)
	case len(p.against) == 0 && len(p.failIf)+len(p.againstAdmins) > 0:
		return errors.New("--fail-if and --against-admin work only with --against; use --assert to set a limit on one run")
	case len(p.against) == 0:
		return nil
	}
	p.rounds = cmp.Or(p.rounds, 5)
	p.thresholds, err = compare.ParseThresholds(p.failIf)
	if err != nil {
		return fmt.Errorf("--fail-if: %w", err)
	}
	for i, target := range p.against {
		p.against[i] = withScheme(target)
	}
	other := p.sides[0]
	other.Servers.Regions, err = endpoint.ParseTargets("--against", p.against)
	if err != nil {
		return err
	}
	if len(other.Servers.Regions) != len(p.sides[0].Servers.Regions) {
		return errors.New("--against needs as many regions as --target, so that both get the same load")
	}
	other.Watched, err = parseAdmins("--against-admin", p.againstAdmins, other.Servers.Roots)
	p.sides = append(p.sides, other)
	return err
}

// runRounds runs every round on every side. Each round starts with the side that ended the previous round, so that a
// drift in the machine's speed favors neither.
func (p *plan) runRounds(
	ctx context.Context, sides []*shop.Generator, files *meter.Logs, stdout io.Writer,
) (results result.Rounds, err error) {
	for round := range p.rounds {
		for turn := range sides {
			side := (round + turn) % len(sides)
			p.load.Title = fmt.Sprintf("round %d of %d", round+1, p.rounds)
			if len(sides) > 1 {
				p.load.Title += []string{", old", ", new"}[side]
			}
			r, err := p.runOnce(ctx, sides[side], files)
			if err != nil {
				return results, err
			}
			if side == 0 {
				results.Runs = append(results.Runs, r)
			} else {
				results.Against = append(results.Against, r)
			}
			fmt.Fprintf(stdout, "%s: %s\n", p.load.Title, r.Brief())
			if p.earlyStop && r.Broken() != "" {
				return results, nil
			}
		}
	}
	return results, nil
}

// finishRounds writes the output files and compares the sides. It returns an error if the exit code must not be 0.
func (p *plan) finishRounds(results result.Rounds, ended error, stdout io.Writer) error {
	if len(results.Runs) > 0 {
		ended = errors.Join(ended, p.out.write(results))
	}
	var compared error
	if len(results.Against) > 0 {
		fmt.Fprintln(stdout)
		nameSides(stdout, p.server.targets, p.against)
		compared = printComparison(results, p.thresholds, stdout)
	} else {
		fmt.Fprint(stdout, result.RateNote(results.Runs...))
	}
	if ended != nil {
		return &exit{exitFailed, ended}
	}
	for _, r := range slices.Concat(results.Runs, results.Against) {
		if wrong := r.Broken(); wrong != "" {
			return checkFailure(strings.Join(r.Targets, ", ") + ": " + wrong)
		}
	}
	return compared
}
