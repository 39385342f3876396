package main

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"cartd/internal/cartload/compare"
	"cartd/internal/cartload/result"
)

const failIfHelp = "exit with code 3 if this `change` from old to new is statistically significant: " +
	compare.ThresholdHelp + "; may be repeated"

func compareCommand() *cobra.Command {
	var failIf []string
	cmd := &cobra.Command{
		Use:   "compare [flags] OLD… [--] NEW…",
		Short: "Test whether --json results differ significantly",
		Long: `Compares results that cartload run or cartload replay wrote with --json.

Each side may have several runs: files, a directory of files, or one file written with --rounds. Put -- between the sides.
Without it, the sides are split by file name (old-1.json old-2.json new-1.json), or else into two halves. A file written with
--against contains both sides.

The confidence intervals are Welch's, and hold jointly at 95 %: of 100 comparisons of equal runs, about 5 report any
difference. With three or more runs per side, the intervals come from the variation between runs. With fewer, they come from
segments of each run, and are too wide to detect changes below about 12 %. A warning lists each setting that differs between
the runs.

Exit codes: 0 the runs were compared; 1 they cannot be compared, or there is too little data for a --fail-if; 2 usage error;
3 a --fail-if is met.`,
		Example: `  cartload compare before.json after.json
  cartload compare --fail-if 'p99>+10%' old-*.json -- new-*.json`,
		RunE: func(cmd *cobra.Command, paths []string) error {
			thresholds, err := compare.ParseThresholds(failIf)
			if err != nil {
				return fmt.Errorf("--fail-if: %w", err)
			}
			both, err := readSides(paths, cmd.ArgsLenAtDash(), cmd.OutOrStdout())
			if err != nil {
				return err
			}
			return printComparison(both, thresholds, cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringArrayVar(&failIf, "fail-if", nil, failIfHelp)
	return cmd
}

var errSides = errors.New("compare needs old results and new ones, as in: cartload compare old-1.json old-2.json -- new-1.json")

// readSides reads the old and the new runs, and prints which files it assigned to each side. dash is the number of
// paths before "--".
func readSides(paths []string, dash int, w io.Writer) (rounds result.Rounds, err error) {
	if len(paths) == 1 {
		rounds, err = result.Read(paths[0])
		if err != nil || len(rounds.Against) == 0 {
			return rounds, errors.Join(err, errSides)
		}
		nameSides(w, rounds.Runs[0].Targets, rounds.Against[0].Targets)
		return rounds, nil
	}
	if i := slices.IndexFunc(paths, func(path string) bool { return strings.HasPrefix(path, "--") }); i >= 0 {
		return rounds, fmt.Errorf("flag %s must come before the --", paths[i])
	}
	if dash <= 0 {
		dash = firstNew(paths)
	}
	if dash == 0 || dash == len(paths) {
		return rounds, errSides
	}
	rounds.Runs, err = result.ReadRuns(paths[:dash])
	if err == nil {
		rounds.Against, err = result.ReadRuns(paths[dash:])
	}
	if err != nil {
		return rounds, &exit{exitFailed, err}
	}
	nameSides(w, paths[:dash], paths[dash:])
	return rounds, nil
}

func nameSides(w io.Writer, before, after []string) {
	fmt.Fprintf(w, "old: %s\nnew: %s\n\n", strings.Join(before, " "), strings.Join(after, " "))
}

var lastNumber = regexp.MustCompile(`\d+([^\d/\\]*)$`)

// firstNew returns the index of the first path of the new side. If the names change exactly once, ignoring their last
// number, the new side starts there. Otherwise it starts in the middle. The result is 0 if there is no middle.
func firstNew(paths []string) int {
	var changes []int
	for i := 1; i < len(paths); i++ {
		if lastNumber.ReplaceAllString(paths[i-1], "$1") != lastNumber.ReplaceAllString(paths[i], "$1") {
			changes = append(changes, i)
		}
	}
	switch {
	case len(changes) == 1:
		return changes[0]
	case len(paths)%2 == 0:
		return len(paths) / 2
	}
	return 0
}

// printComparison compares the two sides and prints the outcome. It returns an error if the exit code must not be 0.
func printComparison(rounds result.Rounds, thresholds []compare.Threshold, w io.Writer) error {
	c, err := compare.Runs(rounds.Runs, rounds.Against, thresholds)
	if err == nil {
		_, err = fmt.Fprint(w, c, result.RateNote(slices.Concat(rounds.Runs, rounds.Against)...))
	}
	if err != nil {
		return &exit{exitFailed, err}
	}
	worst := compare.Passed
	var reasons []string
	for _, t := range thresholds {
		said, why := c.Judge(t)
		worst = max(worst, said)
		if said == compare.Passed {
			fmt.Fprintln(w, why)
		} else {
			reasons = append(reasons, why)
		}
	}
	if worst == compare.Undecided {
		return &exit{exitFailed, errors.New(strings.Join(reasons, "; "))}
	}
	return checkFailure(strings.Join(reasons, "; "))
}
