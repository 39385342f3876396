// Command docs writes the command reference in docs/configuration.md, from cartd's help.
// Its tests check the links of all pages.
package main

//go:generate go run .

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"cartd/internal/base/program"
	"cartd/internal/cli"
)

const (
	repository    = "../../"
	configuration = "docs/configuration.md"

	serveBegin  = "<!-- This section is written by `make generate`. To change it, edit the flags' help or their groups. -->\n"
	serveEnd    = "<!-- End of the generated section. -->\n"
	othersBegin = "<!-- The rest of this page is written by `make generate`. To change it, edit the commands' help. -->\n"
)

func main() {
	if err := generate(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "docs:", err)
		os.Exit(1)
	}
}

func generate(ctx context.Context) error {
	cartd, err := outline(ctx, "cartd")
	if err != nil {
		return fmt.Errorf("cartd: %w", err)
	}
	serve, err := serveReference(cartd, cli.ServeFlagGroups())
	if err != nil {
		return err
	}
	return rewrite(configuration, func(page string) (string, error) { return fill(page, serve, reference(cartd)) })
}

// rewrite replaces the text of the named page with the result of edit.
func rewrite(name string, edit func(page string) (string, error)) error {
	old, err := os.ReadFile(repository + name)
	if err != nil {
		return err
	}
	page, err := edit(string(old))
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return os.WriteFile(repository+name, []byte(page), 0o600)
}

// fill replaces the two generated parts of a page and keeps the hand-written text around them.
func fill(page, serve, others string) (string, error) {
	intro, tail, hasBegin := strings.Cut(page, serveBegin)
	_, tail, hasEnd := strings.Cut(tail, serveEnd)
	if !hasBegin || !hasEnd {
		return "", fmt.Errorf("the page needs the lines %q and %q, in this order", serveBegin, serveEnd)
	}
	rest, err := fillRest(tail, others)
	if err != nil {
		return "", err
	}
	return intro + serveBegin + serve + "\n" + serveEnd + rest, nil
}

// fillRest replaces the generated part at the end of a page.
func fillRest(page, commands string) (string, error) {
	prose, _, found := strings.Cut(page, othersBegin)
	if !found {
		return "", fmt.Errorf("the page needs the line %q after its hand-written text", othersBegin)
	}
	return prose + othersBegin + commands, nil
}

// outline builds the named program and returns its commands and flags, as printed by its hidden __outline command.
func outline(ctx context.Context, name string) (o program.Outline, err error) {
	cmd := exec.CommandContext(ctx, "go", "run", repository+"cmd/"+name, "__outline")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &o)
	}
	return o, err
}
