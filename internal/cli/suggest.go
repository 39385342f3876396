package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagError makes the refusal of a command line a usage error, which tells what an unknown flag may have been meant to be.
func flagError(cmd *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if errors.As(err, &unknown) {
		name := unknown.GetSpecifiedName()
		if letters := unknown.GetSpecifiedShortnames(); letters != "" { // -region is taken for -r -e -g …
			name, _, _ = strings.Cut(letters, "=")
		}
		var known []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, "--"+f.Name) })
		err = fmt.Errorf("%w%s", err, didYouMean("--", "--"+name, known))
	}
	return usageError{err}
}

// didYouMean asks whether the known name that is nearest to an unknown one was meant, or nothing where none is near: where more
// than a third of its letters would be wrong. All begin with the prefix.
func didYouMean(prefix, unknown string, known []string) string {
	nearest, best := "", max(1, (len(unknown)-len(prefix))/3)+1
	for _, name := range known {
		if max(len(name)-len(unknown), len(unknown)-len(name)) < best {
			if d := editDistance(unknown, name); d < best {
				nearest, best = name, d
			}
		}
	}
	if nearest == "" {
		return ""
	}
	return "; did you mean " + nearest + "?"
}

// slips counts the letters that are missing, too many, wrong, or exchanged with the next one, in the shortest way from one
// text to the other: the optimal string alignment distance.
func editDistance(a, b string) int {
	d := make([][]int, len(a)+1) // of the beginnings of both, by their lengths
	for i := range d {
		d[i] = make([]int, len(b)+1)
		d[i][0] = i
	}
	for j := range d[0] {
		d[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			d[i][j] = min(d[i-1][j]+1, d[i][j-1]+1, d[i-1][j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}
