package main

import (
	"fmt"
	"slices"
	"strings"

	"cartd/internal/base/program"
)

// command is a runnable command, as opposed to a group of subcommands.
type command struct {
	program.Outline
	name, arguments string // for example "cartd keys add" and "FILE"
}

func (c command) link() string {
	return fmt.Sprintf("[%s](#%s)", c.name, strings.ReplaceAll(c.name, " ", "-"))
}

const (
	serveName = "cartd serve"

	// Only the tables of serve spell out the variables, because operators search for those.
	serveHeader   = "\n| Flag | Variable | Default | Description |\n|---|---|---|---|\n"
	commandHeader = "\n| Flag | Default | Description |\n|---|---|---|\n"
)

// serveReference returns the section on cartd serve, with one table for each group of flags. It fails unless the groups
// list every flag exactly once.
func serveReference(root program.Outline, groups []program.FlagGroup) (string, error) {
	all := commands("", root)
	serve := slices.IndexFunc(all, isServe)
	if serve < 0 {
		return "", fmt.Errorf("the command %s does not exist", serveName)
	}
	unlisted := slices.Clone(all[serve].Flags)
	var b strings.Builder
	fmt.Fprintf(&b, "\n## %s\n\n%s.\n", serveName, escape(all[serve].Short))
	for _, group := range groups {
		fmt.Fprintf(&b, "\n### %s\n%s", group.Title, serveHeader)
		for _, name := range group.Flags {
			i := slices.IndexFunc(unlisted, func(f program.Flag) bool { return f.Name == name })
			if i < 0 {
				return "", fmt.Errorf("group %q: --%s does not exist or is listed twice", group.Title, name)
			}
			f := unlisted[i]
			b.WriteString(row(flagNames(f), code(f.Variable), flagDefault(f), escape(f.Usage)))
			unlisted = slices.Delete(unlisted, i, i+1)
		}
	}
	if len(unlisted) > 0 {
		return "", fmt.Errorf("--%s has no group; add it to cli.ServeFlagGroups", unlisted[0].Name)
	}
	return b.String(), nil
}

func isServe(c command) bool { return c.name == serveName }

// reference returns a Markdown section for each command of a program, except cartd serve.
func reference(root program.Outline) string {
	all := commands("", root)
	// The section on serve comes earlier on the page, so commands with the same flags link to it.
	if i := slices.IndexFunc(all, isServe); i > 0 {
		all = slices.Concat(all[i:i+1], all[:i], all[i+1:])
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n## %s commands\n\n", root.Use)
	fmt.Fprintf(&b, "A flag such as `--json` has the variable `%s_JSON`, unless it is marked with †.\n", strings.ToUpper(root.Use))
	for i, c := range all {
		if isServe(c) {
			continue
		}
		fmt.Fprintf(&b, "\n### %s\n\n%s.\n", c.name, escape(c.Short))
		if c.arguments != "" {
			fmt.Fprintf(&b, "Usage: `%s %s`\n", c.name, c.arguments)
		}
		b.WriteString(flagReference(c.Flags, all[:i]))
	}
	return b.String()
}

// flagReference describes a command's flags. A flag that an earlier command has with the same meaning and default is
// only named, with a link to the section that describes it.
func flagReference(flags []program.Flag, earlier []command) string {
	if len(flags) == 0 {
		return ""
	}
	if same := slices.IndexFunc(earlier, func(c command) bool { return slices.Equal(c.Flags, flags) }); same >= 0 {
		return "\nTakes the flags of " + earlier[same].link() + ".\n"
	}

	own := slices.Clone(flags)
	var links []string
	for _, other := range earlier {
		var shared []string
		for _, f := range other.Flags {
			if i := slices.Index(own, f); i >= 0 {
				shared = append(shared, code("--"+f.Name))
				own = slices.Delete(own, i, i+1)
			}
		}
		if len(shared) == 0 {
			continue
		}
		names := strings.Join(shared, ", ")
		if len(shared) == len(other.Flags) {
			names = "the flags"
		}
		links = append(links, names+" of "+other.link())
	}

	switch {
	case len(links) == 0:
		return flagTable(own)
	case len(own) == 0:
		return "\nTakes " + strings.Join(links, "; ") + ".\n"
	default:
		return flagTable(own) + "\nAlso takes " + strings.Join(links, "; ") + ".\n"
	}
}

// flagTable returns the table of a command other than serve. A dagger marks the flags that have no variable.
func flagTable(flags []program.Flag) string {
	var b strings.Builder
	b.WriteString(commandHeader)
	for _, f := range flags {
		names := flagNames(f)
		if f.Variable == "" {
			names += "†"
		}
		b.WriteString(row(names, flagDefault(f), escape(f.Usage)))
	}
	return b.String()
}

func commands(parent string, o program.Outline) (all []command) {
	name, arguments, _ := strings.Cut(strings.Replace(o.Use, " [flags]", "", 1), " ")
	switch {
	case name == "completion": // built into cobra; one section covers its subcommands for all shells
		return []command{{o, parent + name, "bash|fish|powershell|zsh [--no-descriptions]"}}
	case len(o.Commands) == 0, arguments != "", len(o.Flags) > 1: // a mere group of subcommands takes only --help
		all = []command{{o, parent + name, arguments}}
	}
	for _, sub := range o.Commands {
		all = append(all, commands(parent+name+" ", sub)...)
	}
	return all
}

func row(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func flagNames(f program.Flag) string {
	names := code("--" + f.Name)
	if f.Shorthand != "" {
		names += ", " + code("-"+f.Shorthand)
	}
	return names
}

func flagDefault(f program.Flag) string {
	switch {
	case strings.Contains(f.Usage, "(default"): // the description explains the default, so hide the zero value
		return ""
	case strings.HasSuffix(f.Type, "Slice"), strings.HasSuffix(f.Type, "Array"):
		return code(strings.TrimSuffix(strings.TrimPrefix(f.Default, "["), "]"))
	default:
		return code(f.Default)
	}
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + strings.ReplaceAll(text, "|", `\|`) + "`"
}

// escape makes help text safe for a Markdown table cell. It removes backquotes, which only mark the value's name for
// pflag.
var escape = strings.NewReplacer("`", "", "\n", " ", "|", `\|`, "*", `\*`, "<", `\<`).Replace
