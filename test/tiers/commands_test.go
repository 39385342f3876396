package tiers

import (
	"go/build"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// command is a call of go test.
type command struct {
	text      string
	packages  []string // directories, or patterns that end in "..."
	tags      []string
	run, skip string   // the parts of the filters that apply to top-level tests
	flags     []string // the names of all flags
}

// runMake returns the output of make. The variables of an enclosing make or of the user must not narrow the commands.
func runMake(t *testing.T, args ...string) string {
	t.Helper()
	testutil.ReadFile(t, "Makefile") // a change must invalidate the cached result
	cmd := exec.CommandContext(t.Context(), testutil.Tool(t, "make"), append([]string{"--no-print-directory"}, args...)...)
	cmd.Dir = testutil.Path()
	cmd.Env = slices.DeleteFunc(os.Environ(), regexp.MustCompile(`^(MAKE\w*|MFLAGS|ONLY|PACKAGES)=`).MatchString)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v", cmd, err)
	}
	return string(out)
}

// commandsOf returns the commands of the targets that list prints, such as release-checks.
func commandsOf(t *testing.T, list string) []command {
	t.Helper()
	module := strings.Fields(testutil.ReadFile(t, "go.mod"))[1]
	targets := strings.Fields(runMake(t, list))
	return parseCommands(runMake(t, append([]string{"--dry-run"}, targets...)...), module)
}

var shellWord = regexp.MustCompile(`(?:'[^']*'|[^\s'])+`)

// parseCommands returns the calls of go test in a script. It leaves out those that only compile, and those under the race
// detector, which skips some tests.
func parseCommands(script, module string) (commands []command) {
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", " ")) {
		_, arguments, found := strings.Cut(" "+strings.TrimSpace(line), " go test ")
		if !found {
			continue
		}
		c := parseCommand(arguments, module)
		if !slices.Contains(c.flags, "c") && !slices.Contains(c.flags, "race") {
			commands = append(commands, c)
		}
	}
	return commands
}

func parseCommand(arguments, module string) command {
	c := command{text: "go test " + strings.TrimSpace(arguments)}
	words := shellWord.FindAllString(arguments, -1)
	for i := range words {
		words[i] = strings.ReplaceAll(words[i], "'", "")
	}
	dir := "."
	for i, word := range words {
		if inModule, ok := strings.CutPrefix(word, module+"/"); ok {
			word = "./" + inModule
		}
		if word == "." || strings.HasPrefix(word, "./") {
			c.packages = append(c.packages, path.Join(dir, word))
		}
		flag, isFlag := strings.CutPrefix(word, "-")
		if !isFlag {
			continue
		}
		name, value, hasValue := strings.Cut(flag, "=")
		if !hasValue && i+1 < len(words) {
			value = words[i+1]
		}
		c.flags = append(c.flags, name)
		switch name {
		case "C":
			dir = value
		case "tags":
			c.tags = strings.Split(value, ",")
		case "run":
			c.run, _, _ = strings.Cut(value, "/")
		case "skip":
			c.skip, _, _ = strings.Cut(value, "/")
		}
	}
	return c
}

// selects reports whether c compiles a test on Linux, and whether its filters match the test.
func (c command) selects(test test) bool {
	dir, file := path.Split(test.file)
	dir = path.Clean(dir)
	inPackages := slices.ContainsFunc(c.packages, func(pattern string) bool {
		prefix, recursive := strings.CutSuffix(pattern, "...")
		isBelow := recursive && !test.nested && strings.HasPrefix(dir+"/", prefix)
		return pattern == dir || isBelow
	})
	if !inPackages {
		return false
	}
	skipped := c.skip != "" && regexp.MustCompile(c.skip).MatchString(test.name)
	if skipped || !regexp.MustCompile(c.run).MatchString(test.name) {
		return false
	}
	linux := build.Default
	linux.GOOS, linux.BuildTags = "linux", c.tags
	compiled, err := linux.MatchFile(path.Join(test.root, dir), file)
	return err == nil && compiled
}

// runs reports whether c selects a test, and the test does not skip itself.
func (c command) runs(test test) bool {
	release := slices.Contains(c.tags, "release")
	long := release || slices.Contains(c.tags, "e2e")
	switch {
	case test.needsLong && !long, test.needsRelease && !release:
		return false
	case test.needsFullSize: // the tiers use the small sizes
		return false
	case slices.ContainsFunc(test.needsFlags, func(flag string) bool { return !slices.Contains(c.flags, flag) }):
		return false
	}
	return c.selects(test)
}
