//go:build release

package previous

import (
	"encoding/json"
	"strings"
	"testing"

	"cartd/internal/base/program"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestFlags checks that both programs keep their commands, and each flag its type, default, variable and shorthand.
func TestFlags(t *testing.T) {
	cartd, cartload := harness.Build(t)
	flagsOf := func(path string) surface { return parseOutline(t, run(t, ".", path, "__outline")) }
	report(t, changes(flagsOf(released.Latest().Program(t)), flagsOf(cartd)))
	report(t, changes(flagsOf(released.Latest().Cartload(t)), flagsOf(cartload)))
}

func parseOutline(t *testing.T, outline string) surface {
	t.Helper()
	var root program.Outline
	harness.NoError(t, json.Unmarshal([]byte(outline), &root))
	if len(root.Commands) == 0 {
		t.Fatalf("the outline has no commands: %s", outline)
	}
	s := make(surface)
	s.addCommand("", root)
	return s
}

func (s surface) addCommand(prefix string, command program.Outline) {
	name, _, _ := strings.Cut(command.Use, " ")
	path := prefix + name
	s[path] = ""
	for _, f := range command.Flags {
		flag := path + " --" + f.Name
		s[flag+" type"] = f.Type
		s[flag+" default"] = f.Default
		if f.Variable != "" {
			s[flag+" variable"] = f.Variable
		}
		if f.Shorthand != "" {
			s[flag+" shorthand"] = f.Shorthand
		}
	}
	for _, sub := range command.Commands {
		s.addCommand(path+" ", sub)
	}
}

func TestFlagComparison(t *testing.T) {
	const sample = `{"Use": "cartd", "Commands": [{"Use": "version"}, {"Use": "serve DIR", "Flags": [
		{"Name": "ttl", "Shorthand": "t", "Type": "duration", "Default": "1h", "Variable": "CARTD_TTL", "Usage": "lifetime"},
		{"Name": "dev"}]}]}`
	compare := func(before, after string) []string { return changes(parseOutline(t, before), parseOutline(t, after)) }
	testComparison(t, sample, compare, []plantedChange{
		{"1h", "2h", "cartd serve --ttl default is `2h`, not `1h`"},
		{"duration", "int", "--ttl type is `int`"},
		{"CARTD_TTL", "", "--ttl variable is missing"},
		{`"t"`, `"l"`, "--ttl shorthand is `l`"},
		{"dev", "debug", "--dev type is missing"},
		{"version", "about", "cartd version is missing"},

		{"lifetime", "time to live", ""},
		{"DIR", "PATH", ""},
		{`"dev"`, `"dev", "Shorthand": "d"}, {"Name": "new"`, ""},
	})
}
