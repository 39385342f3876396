package main

import (
	"fmt"
	"slices"
	"strings"

	"cartd/internal/base/program"
)

// command is one that does work itself, as opposed to a group of commands.
type command struct {
	program.Outline
	name, arguments string // "cartd keys add", "FILE"
}

// reference returns a Markdown section for each command of a program.
func reference(root program.Outline) string {
	all := commands("", root)
	// Most readers come for the settings of a node.
	if i := slices.IndexFunc(all, func(c command) bool { return c.name == "cartd serve" }); i > 0 {
		all = slices.Concat(all[i:i+1], all[:i], all[i+1:])
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n## %s commands\n", root.Use)
	for i, c := range all {
		fmt.Fprintf(&b, "\n### %s\n\n%s.\n", c.name, escape(c.Short))
		if c.arguments != "" {
			fmt.Fprintf(&b, "Usage: `%s %s`\n", c.name, c.arguments)
		}
		if len(c.Flags) == 0 {
			continue
		}
		if same := slices.IndexFunc(all[:i], func(o command) bool { return slices.Equal(o.Flags, c.Flags) }); same >= 0 {
			fmt.Fprintf(&b, "\nTakes the flags of [%s](#%s).\n", all[same].name, strings.ReplaceAll(all[same].name, " ", "-"))
			continue
		}
		b.WriteString("\n| Flag | Variable | Default | Description |\n|---|---|---|---|\n")
		for _, f := range c.Flags {
			b.WriteString(row(f))
		}
	}
	return b.String()
}

func commands(parent string, o program.Outline) (all []command) {
	name, arguments, _ := strings.Cut(strings.Replace(o.Use, " [flags]", "", 1), " ")
	switch {
	case name == "completion": // Cobra's own, with a command for each shell
		return []command{{o, parent + name, "bash|fish|powershell|zsh [--no-descriptions]"}}
	case len(o.Commands) == 0:
		return []command{{o, parent + name, arguments}}
	}
	for _, sub := range o.Commands {
		all = append(all, commands(parent+name+" ", sub)...)
	}
	return all
}

func row(f program.Flag) string {
	names := code("--" + f.Name)
	if f.Shorthand != "" {
		names += ", " + code("-"+f.Shorthand)
	}
	switch {
	case strings.Contains(f.Usage, "(default"): // the zero value stands for what the description says
		f.Default = ""
	case strings.HasSuffix(f.Type, "Slice"), strings.HasSuffix(f.Type, "Array"):
		f.Default = strings.TrimSuffix(strings.TrimPrefix(f.Default, "["), "]")
	}
	return fmt.Sprintf("| %s | %s | %s | %s |\n", names, code(f.Variable), code(f.Default), escape(f.Usage))
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + strings.ReplaceAll(text, "|", `\|`) + "`"
}

// escape makes help text safe in a table cell. Backquotes only tell pflag what to call the value.
var escape = strings.NewReplacer("`", "", "\n", " ", "|", `\|`, "*", `\*`, "<", `\<`).Replace
