package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartd/internal/cartload/compare"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/shop"
)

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
