//go:build release

package previous

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

func TestOpenAPI(t *testing.T) {
	before := readFile(t, filepath.Join(released.Latest().Sources(t), "api", "openapi.yaml"))
	report(t, breakingChanges(t, before, testutil.ReadFile(t, "api", "openapi.yaml")))
}

// oasdiffWarning is the lowest level at which oasdiff considers a change breaking.
const oasdiffWarning = 2

// alwaysBreaking lists the checks of oasdiff that break cartd's promises, whatever their level.
var alwaysBreaking = []string{
	"response-optional-property-removed",
	"response-property-enum-value-added",
	"response-property-became-not-enum",
	"response-body-one-of-added",
	"response-body-any-of-added",
	"response-property-one-of-added",
	"response-property-any-of-added",
	"request-parameter-default-value-changed",
	"request-property-default-value-changed",
}

// breakingChanges compares two OpenAPI documents with the oasdiff that .ci/oasdiff/go.mod pins.
func breakingChanges(t *testing.T, before, after string) (differences []string) {
	t.Helper()
	// Unlike go tool, go run uses GOFLAGS, and so shares the compiled standard library with the other builds.
	out := run(t, testutil.Path(".ci", "oasdiff"), "go", "run", "github.com/oasdiff/oasdiff", "changelog",
		"--format=json", "--flatten-allof", "--allow-external-refs=false",
		filetest.New(t, exposeSchemas(t, before)), filetest.New(t, exposeSchemas(t, after)))
	var changelog []struct {
		ID, Operation, Path, Text string
		Level                     int
	}
	harness.NoError(t, json.Unmarshal([]byte(out), &changelog))
	for _, c := range changelog {
		// A deprecation does not permit a removal.
		breaking := c.Level >= oasdiffWarning || slices.Contains(alwaysBreaking, c.ID) || strings.HasSuffix(c.ID, "removed-with-deprecation")
		// The API tells clients to expect new problem types.
		newProblemType := c.ID == "response-property-enum-value-added" && strings.Contains(c.Text, "/problems/")
		if breaking && !newProblemType {
			differences = append(differences, fmt.Sprintf("%s %s: %s", c.Operation, c.Path, c.Text))
		}
	}
	return differences
}

func TestOpenAPIComparison(t *testing.T) {
	compare := func(before, after string) []string { return breakingChanges(t, before, after) }
	testComparison(t, readFile(t, "testdata/openapi.yaml"), compare, []plantedChange{
		{"total", "sum", "total"},
		{"note", "remark", "note"},
		{"legacy", "modern", "legacy"},
		{"/carts:", "/baskets:", "POST /carts"},
		{"default: add", "default: set", "default"},
		{"[add, set]", "[add]", "set"},
		{"[open]", "[open, held]", "held"},
		{", enum: [open]", "", "state"},
		{"oneOf: [", "oneOf: [{type: boolean}, ", "boolean"},
		{"oneOf: [", "oneOf: [{type: object, properties: {id: {type: string}}}, ", "result"},
		{"[erased]", "[erased, queued]", "queued"},
		{"Cart-Erasure", "Erasure", "Cart-Erasure"},
		{"[updated]", "[updated, moved]", "moved"},
		{"[display]", "[display, preview]", "preview"},
		{"purpose", "reason", "purpose"},
		{"[tax, fee]", "[tax]", "fee"},

		{"note:", "added: {type: string}\n        note:", ""},
		{"[add, set]", "[add, set, clear]", ""},
		{"[tax, fee]", "[tax, fee, tip]", ""},
		{"[/problems/a]", "[/problems/a, /problems/b]", ""},
	})
}
