package testutil

import (
	"os"
	"strings"
)

// The PostgreSQL driver and tools take defaults from variables such as PGPORT and PGSSLMODE. A developer's shell may have them
// for another project, so tests and their child processes start without them. This also concerns tests that only parse a URL.
func init() {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "PG") {
			_ = os.Unsetenv(name) // fails only for an invalid name
		}
	}
}
