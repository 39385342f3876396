package cli

import (
	"regexp"
	"slices"
	"testing"

	"github.com/spf13/pflag"
)

func TestEveryServeFlagIsInOneGroup(t *testing.T) {
	var flags pflag.FlagSet
	new(config).flags(&flags)
	groups := make(map[string][]string)
	for _, group := range ServeFlagGroups() {
		for _, name := range group.Flags {
			if flags.Lookup(name) == nil {
				t.Errorf("group %q lists --%s, which does not exist", group.Title, name)
			}
			groups[name] = append(groups[name], group.Title)
		}
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if got := groups[f.Name]; len(got) != 1 && !f.Hidden {
			t.Errorf("--%s is in the groups %q, want exactly one; edit ServeFlagGroups", f.Name, got)
		}
	})
}

func TestHelpListsFlagsByGroup(t *testing.T) {
	want := []string{"Usage"}
	for _, group := range ServeFlagGroups() {
		want = append(append(want, group.Title), group.Flags...)
	}
	want = append(want, "Other flags", "help")
	titleOrFlag := regexp.MustCompile(`(?m)^([A-Z][a-z ]+):$|^ +(?:-\w, )?--([a-z-]+)`)
	for command, want := range map[string][]string{"serve": want, "check": slices.Concat(want, []string{"offline", "sample-currency", "sample-options", "sample-sku"})} {
		code, help, _ := cartd(t, command, "--help")
		var got []string
		for _, m := range titleOrFlag.FindAllStringSubmatch(help, -1) {
			got = append(got, m[1]+m[2])
		}
		if code != 0 || !slices.Equal(got, want) {
			t.Errorf("%s --help: got exit code %d and %q, want 0 and %q", command, code, got, want)
		}
	}
}
