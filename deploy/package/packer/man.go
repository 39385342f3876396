package main

import (
	"encoding/json"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
)

// outline is the command tree that a program's __outline command prints; see internal/base/program.
type outline struct {
	Use, Short, Long, Example string
	Flags                     []struct{ Name, Shorthand, Type, Default, Usage string }
	Commands                  []outline
}

// writeManPages reads an outline from r and writes one man page per command to dir. The pages are dated
// SOURCE_DATE_EPOCH.
func writeManPages(r io.Reader, version, dir string) error {
	var o outline
	if err := json.NewDecoder(r).Decode(&o); err != nil {
		return err
	}
	return doc.GenManTree(o.command(), &doc.GenManHeader{Section: "1", Source: "cartd " + version, Manual: "cartd manual"}, dir)
}

func (o outline) command() *cobra.Command {
	cmd := &cobra.Command{
		Use: o.Use, Short: o.Short, Long: markdown(o.Long), Example: o.Example, DisableAutoGenTag: true,
		Run: func(*cobra.Command, []string) {}, // Cobra generates no page for a command without Run
	}
	for _, f := range o.Flags {
		if f.Type == "bool" {
			cmd.Flags().BoolP(f.Name, f.Shorthand, f.Default == "true", escape(f.Usage))
		} else {
			cmd.Flags().StringP(f.Name, f.Shorthand, strings.Trim(f.Default, "[]"), escape(f.Usage))
		}
	}
	for _, sub := range o.Commands {
		cmd.AddCommand(sub.command())
	}
	return cmd
}

// escape escapes Markdown syntax. Cobra treats help text as Markdown, which would drop characters from
// https://*.shop.example and CARTLOAD_<FLAG>.
var escape = strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "<", `\<`).Replace

// markdown converts plain text to Markdown that renders the same. Paragraphs with indented lines become code blocks, to
// keep their layout.
func markdown(text string) string {
	paragraphs := strings.Split(text, "\n\n")
	for i, p := range paragraphs {
		if lines := "\n" + p; strings.Contains(lines, "\n ") || strings.Contains(lines, "\n\t") {
			paragraphs[i] = "```" + lines + "\n```"
		} else {
			paragraphs[i] = escape(p)
		}
	}
	return strings.Join(paragraphs, "\n\n")
}
