// Command docs writes the command reference at the end of docs/configuration.md, from the help of cartd and cartload.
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
)

const (
	repository    = "../../"
	configuration = "docs/configuration.md"
	marker        = "<!-- The rest of this page is written by `make generate`. To change it, edit the commands' help. -->\n"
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
	prose, _, ok := strings.Cut(string(old), marker)
	if !ok {
		return fmt.Errorf("%s lacks the line %q", configuration, marker)
	}
	page := []byte(prose + marker)
	for _, name := range []string{"cartd", "cartload"} {
		o, err := outline(ctx, name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		page = append(page, reference(o)...)
	}
	return os.WriteFile(repository+configuration, page, 0o600)
}

// outline builds a program and asks it for its commands.
func outline(ctx context.Context, name string) (o program.Outline, err error) {
	cmd := exec.CommandContext(ctx, "go", "run", repository+"cmd/"+name, "__outline")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &o)
	}
	return o, err
}
