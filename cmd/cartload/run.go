package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"cartd/internal/cartload/compare"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/shop"
	"cartd/internal/cartload/verify"
)

// runFlags is what the command line says of a run.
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
		Short: "Send shoppers at a rate and measure how long they wait",
		Long: `Sends shoppers to carts at a rate and measures how long they wait.

The load is open: requests fall due at --rate, whatever the answers do, as users do not wait for each other. Latencies
are from the time at which a request was due, so what a server that stalls does to those behind is in them. So are
requests that failed. Beside them stand the time from the sending, the wait for a free connection, and what the generator
itself was late by. A request for which no connection is free within --timeout is dropped, and counts as failed.

With --closed the load is closed: each connection sends its next request when it has its answer. That finds the most that
servers can do, and its latencies leave out what users would wait (coordinated omission).

Each shopper has a cart with products of its own choice, and echoes Cart-Context. Requests are sent once, and never
repeated. Carts are created before anything is measured.

With --against the load goes to two sets of servers by turns, and the results are compared as by cartload compare: the
targets are the old side, and --against is the new one.

Exit codes: 0 the run came to its end, also where requests failed; 1 it did not, or has too little data for a --fail-if;
2 usage; 3 an --assert does not hold, a --fail-if is met, or --verify found something.`,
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
				fmt.Fprintln(cmd.ErrOrStderr(), "cartload: a closed load waits with its servers: its latencies leave out what users would wait while they stall")
			}
			return p.run(cmd.Context(), cmd.OutOrStdout())
		},
	}
	flags := cmd.Flags()
	flags.SortFlags = false
	flags.StringVar(&f.rate, "rate", "100", "`requests` a second, as 200, 1.5k or 600/m")
	flags.DurationVarP(&f.duration, "duration", "d", 30*time.Second, "how long requests are sent, without --warm-up")
	flags.Int64VarP(&f.count, "requests", "n", 0, "end after this `number` of requests, up to 100m, however long they take, unless --duration or --stages is given and ends first")
	flags.StringVar(&f.stages, "stages", "", "`stages` instead of --rate and --duration, each FROM:TO:DURATION, as 0:1k:30s,1k:1k:1m: the rate goes evenly from one value to the other")
	flags.DurationVar(&f.warmUp, "warm-up", 0, "how long to send at the first rate before anything counts")
	flags.BoolVar(&f.closed, "closed", false, "instead of a rate: each connection sends its next request when it has its answer, for --duration")
	flags.StringArrayVar(&f.asserts, "assert", nil, "`condition` that the result has to hold: "+result.ConditionHelp+"; with --verify also "+result.LagHelp+"; may be repeated")
	flags.BoolVar(&f.earlyStop, "early-stop", true, "stop as soon as an --assert can no longer hold")
	flags.BoolVar(&f.verify, "verify", false, "beside the load, do what cartload verify does, with carts of its own: some 100 operations a second more")
	flags.StringArrayVar(&f.logs, "log", nil, logHelp)
	f.out.flags(flags)
	f.roundFlags.flags(flags)
	f.loadFlags.flags(flags)
	return cmd
}

// maxRequests keeps it quick to work out when the last one is due.
const maxRequests = 100_000_000

// rates returns the stages of the load; of a closed one only their duration counts.
func (f *runFlags) rates() ([]driver.Stage, error) {
	rate, err := driver.ParseRate(f.rate)
	switch {
	case err != nil:
		return nil, fmt.Errorf("--rate: %w", err)
	case rate == 0:
		return nil, errors.New("--rate is 0")
	case f.duration <= 0:
		return nil, fmt.Errorf("--duration %s is not above 0", f.duration)
	case f.count < 0 || f.count > maxRequests:
		return nil, fmt.Errorf("--requests %d is not between 1 and 100m", f.count)
	case f.warmUp < 0:
		return nil, fmt.Errorf("--warm-up %s is negative", f.warmUp)
	case f.closed && f.stages != "":
		return nil, errors.New("--closed has no rate, and so no --stages")
	case f.stages == "":
		return []driver.Stage{{From: rate, To: rate, For: f.duration}}, nil
	}
	stages, err := driver.ParseStages(f.stages)
	if err != nil {
		return nil, fmt.Errorf("--stages: %w", err)
	}
	if f.warmUp > 0 && stages[0].From == 0 {
		return nil, errors.New("--warm-up is at the first rate, which is 0 with these --stages")
	}
	return stages, nil
}

// plan is a run whose flags make sense.
type plan struct {
	*runFlags
	load       meter.Load
	conditions []result.Condition
	thresholds []compare.Threshold
	sides      []meter.Engine // of the targets, and of --against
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
	if p.conditions, err = parseAsserts(f.asserts, f.verify, f.server.targets); err != nil {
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

// run makes all loads, prints the result, and returns an error if the exit code is not 0.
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
	if p.rounds > 1 || len(sides) > 1 {
		results, err := p.runRounds(ctx, sides, files, stdout)
		return p.finishRounds(results, errors.Join(err, files.Close()), stdout)
	}
	r, err := p.runOnce(ctx, sides[0], files)
	if err = errors.Join(err, files.Close()); r == nil {
		return &exit{exitFailed, err}
	}
	return p.out.finish(r, err, stdout)
}

// once makes the load, with all that goes on before and beside it. There is no result if it did not begin.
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
		if w, err = verify.Start(ctx, g.Servers, besideLoad(p.options.Seed)); err != nil {
			return nil, err
		}
		defer w.Stop()
		g.Lags = w.Lags
	}
	g.Logs = files
	if r, err = g.Run(ctx, p.load); w != nil && err == nil {
		r.Verification, err = w.Audit(ctx)
	}
	r.Setup["warm-up"], r.Setup["verify"] = p.warmUp.String(), strconv.FormatBool(p.verify)
	r.Judge(p.conditions)
	return r, err
}
