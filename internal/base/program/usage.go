package program

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// FlagGroup is a titled list of flags that serve one purpose.
type FlagGroup struct {
	Title string
	Flags []string // names without the leading dashes, in display order
}

// GroupFlags makes the help of cmd list its flags by group. Flags without a group, such as --help, come last. The
// descriptions wrap at the column width, unless that is 0.
func GroupFlags(cmd *cobra.Command, width int, groups []FlagGroup) {
	// A usage template would stop the linker from removing unused methods, so this is a function.
	cmd.SetUsageFunc(func(cmd *cobra.Command) error {
		_, err := fmt.Fprint(cmd.OutOrStderr(), groupedUsage(cmd, width, groups))
		return err
	})
}

func groupedUsage(cmd *cobra.Command, width int, groups []FlagGroup) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Usage:\n  %s\n", cmd.UseLine())
	if cmd.HasExample() {
		fmt.Fprintf(&b, "\nExamples:\n%s\n", cmd.Example)
	}

	listed := make(map[string]bool)
	for _, group := range groups {
		set := &pflag.FlagSet{SortFlags: false}
		for _, name := range group.Flags {
			set.AddFlag(cmd.Flags().Lookup(name))
			listed[name] = true
		}
		fmt.Fprintf(&b, "\n%s:\n%s", group.Title, set.FlagUsagesWrapped(width))
	}

	var others pflag.FlagSet
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !listed[f.Name] {
			others.AddFlag(f)
		}
	})
	fmt.Fprintf(&b, "\nOther flags:\n%s", others.FlagUsagesWrapped(width))
	return b.String()
}
