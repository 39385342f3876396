package program

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// AddCommands adds the version command, the --version flag and the hidden __outline command to root. The man pages and
// docs/configuration.md are generated from the output of __outline, so that the programs need not link a documentation
// generator. noArgs is the program's validator for commands without arguments.
func AddCommands(root *cobra.Command, noArgs cobra.PositionalArgs) {
	printVersion := func(cmd *cobra.Command, _ []string) error {
		_, err := fmt.Fprintln(cmd.OutOrStdout(), root.Name(), ThisBuild())
		return err
	}
	printOutline := func(cmd *cobra.Command, _ []string) error {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(outlineOf(root))
	}
	root.AddCommand(
		&cobra.Command{Use: "version", Short: "Print the version, with its commit and date", Args: noArgs, RunE: printVersion},
		&cobra.Command{Use: "__outline", Hidden: true, Args: noArgs, RunE: printOutline},
	)
	// Cobra's own --version flag prints a different text. Changing it takes a template, which would stop the linker
	// from dropping unused methods.
	asked, otherwise := root.Flags().Bool("version", false, "print the version, with its commit and date"), root.RunE
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if *asked {
			return printVersion(cmd, args)
		}
		return otherwise(cmd, args)
	}
}

// Outline holds the help of a command and its subcommands.
type Outline struct {
	Use, Short, Long, Example string
	Flags                     []Flag
	Commands                  []Outline
}

// Flag describes a command's flag. Variable is the name of its environment variable, or empty if it has none.
type Flag struct{ Name, Shorthand, Type, Default, Usage, Variable string }

func outlineOf(cmd *cobra.Command) Outline {
	o := Outline{Use: cmd.Use, Short: cmd.Short, Long: cmd.Long, Example: cmd.Example}
	add := func(f *pflag.Flag) {
		if !f.Hidden {
			o.Flags = append(o.Flags, Flag{f.Name, f.Shorthand, f.Value.Type(), f.DefValue, f.Usage, Variable(cmd.Root().Name(), f)})
		}
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			o.Commands = append(o.Commands, outlineOf(sub))
		}
	}
	return o
}

const noVariable = "program_no_variable"

// Variable returns the environment variable of a flag, such as CARTD_DATA_DIR for --data-dir of cartd, or "" if it has none.
func Variable(program string, f *pflag.Flag) string {
	if _, none := f.Annotations[noVariable]; none || f.Name == "help" || f.Name == "version" {
		return ""
	}
	return strings.ToUpper(program + "_" + strings.ReplaceAll(f.Name, "-", "_"))
}

// NoVariable marks a flag that can only be given on the command line.
func NoVariable(f *pflag.Flag) {
	if f.Annotations == nil {
		f.Annotations = make(map[string][]string)
	}
	f.Annotations[noVariable] = nil
}
