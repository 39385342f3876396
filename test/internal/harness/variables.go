package harness

import (
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
)

// Variables holds the values of environment variables, by name.
type Variables map[string]string

// ReadVariables returns the variables of a file that cartd init wrote.
func ReadVariables(t testing.TB, path string) Variables {
	t.Helper()
	variables := make(Variables)
	for line := range strings.Lines(filetest.Content(t, path)) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), "="); strings.HasPrefix(name, "CARTD_") {
			variables[name] = strings.Trim(value, "'")
		}
	}
	return variables
}

// Flags returns a node's settings as flags that follow [ServeArgs].
func (v Variables) Flags() []string {
	flags := []string{"--dev=false"}
	for variable, value := range v {
		name := strings.ReplaceAll(strings.TrimPrefix(variable, "CARTD_"), "_", "-")
		flags = append(flags, "--"+strings.ToLower(name)+"="+value)
	}
	return flags
}
