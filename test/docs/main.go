// Command docs writes the command reference in docs/configuration.md, from the help of cartd and cartload.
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
	old, err := os.ReadFile(repository + configuration)
	if err != nil {
		return err
	}
	cartd, err := outline(ctx, "cartd")
	if err != nil {
		return fmt.Errorf("cartd: %w", err)
	}
	cartload, err := outline(ctx, "cartload")
	if err != nil {
		return fmt.Errorf("cartload: %w", err)
	}
	serve, err := serveReference(cartd, cli.ServeFlagGroups())
	if err != nil {
		return err
	}
	page, err := fill(string(old), serve, reference(cartd)+reference(cartload))
	if err != nil {
		return err
	}
	return os.WriteFile(repository+configuration, []byte(page), 0o600)
}

// fill replaces the two generated parts of a page and keeps the hand-written text around them.
func fill(page, serve, others string) (string, error) {
	intro, tail, hasBegin := strings.Cut(page, serveBegin)
	_, tail, hasEnd := strings.Cut(tail, serveEnd)
	prose, _, hasOthers := strings.Cut(tail, othersBegin)
	if !hasBegin || !hasEnd || !hasOthers {
		return "", fmt.Errorf("%s needs the lines %q, %q and %q, in this order", configuration, serveBegin, serveEnd, othersBegin)
	}
	return intro + serveBegin + serve + "\n" + serveEnd + prose + othersBegin + others, nil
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
