package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// commonGuesses maps what newcomers try, and no spelling leads to, to what they mean.
var commonGuesses = map[string]string{
	"cartd start":        "serve",
	"cartd run":          "serve",
	"cartd --dev":        "cartd serve --dev",
	"cartd serve --port": "--listen",
}

// hint returns a suffix for the message about a command or flag that cmd does not have. It suggests one of the known
// names, or else the command's help.
func hint(cmd *cobra.Command, prefix, unknown string, known []string) string {
	if meant, ok := commonGuesses[cmd.CommandPath()+" "+unknown]; ok {
		return "; did you mean " + meant + "?"
	}
	return cmp.Or(didYouMean(prefix, unknown, known), "; see "+cmd.CommandPath()+" --help")
}

// usageArgs wraps an argument validator so that its errors are usage errors. If the command has subcommands, a rejected
// argument is probably a misspelled one, so the error suggests the closest name.
func usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if err == nil {
			return nil
		}
		var known []string
		for _, c := range cmd.Commands() {
			if !c.Hidden {
				known = append(known, c.Name())
			}
		}
		return usageError{fmt.Errorf("%w%s", err, hint(cmd, "", strings.Join(args, " "), known))}
	}
}

// flagError converts a flag parsing error to a usage error. For an unknown flag, it suggests the closest known one.
func flagError(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := unknown.GetSpecifiedName()
		if letters := unknown.GetSpecifiedShortnames(); letters != "" { // pflag parses -region as the shorthands -r -e -g …
			name, _, _ = strings.Cut(letters, "=")
		}
		var known []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, "--"+f.Name) })
		err = fmt.Errorf("%w%s", err, hint(cmd, "--", "--"+name, known))
	}
	return usageError{err}
}

// didYouMean returns a suffix for an error message that suggests the known name closest to unknown. It returns "" if
// every name needs more than one edit and differs in more than a third of the letters. All names start with prefix,
// which does not count toward their length.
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

// editDistance returns the optimal string alignment distance between a and b: the smallest number of insertions,
// deletions, substitutions and swaps of adjacent bytes that turns one into the other.
func editDistance(a, b string) int {
	d := make([][]int, len(a)+1) // d[i][j] is the distance between a[:i] and b[:j]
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
			swapped := i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]
			if swapped {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}
