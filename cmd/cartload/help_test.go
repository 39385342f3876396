package main

import (
	"bytes"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/base/program"
)

// The help of a command with many flags keeps its examples, and lists each flag in exactly one group.
func TestHelpListsFlagsByGroup(t *testing.T) {
	const manyFlags = 10
	output := func(args ...string) string {
		var out bytes.Buffer
		if code := run(t.Context(), args, &out, &out); code != exitOK {
			t.Fatalf("%q: exit code %d: %s", args, code, &out)
		}
		return out.String()
	}
	var root program.Outline
	if err := json.Unmarshal([]byte(output("__outline")), &root); err != nil {
		t.Fatal(err)
	}

	flagLine := regexp.MustCompile(`(?m)^  (?:-\w, |    )--([a-z0-9-]+)`)
	for _, cmd := range root.Commands {
		if len(cmd.Flags) < manyFlags {
			continue
		}
		name, _, _ := strings.Cut(cmd.Use, " ")
		grouped, _, found := strings.Cut(output(name, "--help"), "\nOther flags:\n")
		if !found || !strings.Contains(grouped, cmd.Example) {
			t.Errorf("%s: the help has no groups or no examples:\n%s", name, grouped)
		}

		var got, want []string
		for _, match := range flagLine.FindAllStringSubmatch(grouped, -1) {
			got = append(got, match[1])
		}
		for _, f := range cmd.Flags {
			want = append(want, f.Name)
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%s: the groups list %q, want %q; edit flagGroups", name, got, want)
		}
	}
}
