//go:build release

package previous

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

var operationPrefix = regexp.MustCompile(`^[A-Z]+ /\S+: `)

// report fails the test for each difference that is not accepted.
func report(t *testing.T, differences []string) {
	t.Helper()
	accepted := lines(testutil.ReadFile(t, ".ci", "accepted.txt"))
	for _, difference := range slices.Compact(slices.Sorted(slices.Values(differences))) {
		inAnyOperation := operationPrefix.ReplaceAllString(difference, "")
		if !slices.Contains(accepted, difference) && !slices.Contains(accepted, inAnyOperation) {
			t.Errorf("DIFFERENT: %s", difference)
		}
	}
}

// lines returns the lines of text that are not empty.
func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// A surface maps the name of everything that programs can rely on, such as a flag's default, to its value.
type surface map[string]string

// changes returns what was removed or changed. Additions are allowed.
func changes(before, after surface) (differences []string) {
	for name, want := range before {
		got, ok := after[name]
		if !ok {
			differences = append(differences, name+" is missing")
		} else if got != want {
			differences = append(differences, name+" is `"+got+"`, not `"+want+"`")
		}
	}
	return differences
}

// A plantedChange tests a comparison by replacing from with to in a sample.
type plantedChange struct {
	from, to string
	want     string // part of a difference, or empty if the change is compatible
}

func testComparison(t *testing.T, sample string, compare func(before, after string) []string, planted []plantedChange) {
	t.Helper()
	for _, change := range planted {
		if !strings.Contains(sample, change.from) {
			t.Fatalf("the sample does not contain %q", change.from)
		}
		got := strings.Join(compare(sample, strings.ReplaceAll(sample, change.from, change.to)), "\n")
		falseAlarm := change.want == "" && got != ""
		if falseAlarm || !strings.Contains(got, change.want) {
			t.Errorf("%q in place of %q: got the differences %q, want %q", change.to, change.from, got, change.want)
		}
	}
}
