package cli

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"cartd/internal/base/program"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// envPrefix is what the variables of all settings begin with.
const envPrefix = "CARTD_"

// fromEnvironment sets each flag that was not given from its variable: --data-dir from
// CARTD_DATA_DIR. A CARTD_ variable that no flag goes by is an error: most likely it is misspelt. One
// that only a flag of another command goes by is none: the commands run in one environment. Neither is one that
// tells where a Service of Kubernetes is. A variable gives way to the flag that would contradict it, too.
func fromEnvironment(cmd *cobra.Command, environ []string) error {
	flags := cmd.Flags()
	known := make(map[string]*pflag.Flag) // nil for those of other commands
	others := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(config).flags(others)
	new(adminConfig).flags(others)
	new(healthConfig).flags(others)
	new(apiConfig).flags(others)
	others.VisitAll(func(f *pflag.Flag) { known[envName(f)] = nil })
	flags.VisitAll(func(f *pflag.Flag) {
		if name := envName(f); name != "" {
			known[name] = f
		}
	})
	given := make(map[string]bool)
	flags.Visit(func(f *pflag.Flag) { given[f.Name] = true })
	hasLedger := given[ledgerURLFlag] || slices.ContainsFunc(environ, func(s string) bool { return strings.HasPrefix(s, "CARTD_LEDGER_URL=") })
	for _, entry := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, envPrefix) || kubernetesServiceVar.MatchString(entry) {
			continue
		}
		f, ok := known[name]
		switch {
		case !ok:
			return fmt.Errorf("unknown %s%s", name, didYouMean(envPrefix, name, slices.Sorted(maps.Keys(known))))
		case f == nil, f.Changed:
			continue
		case f.Name == fsyncElsewhereFlag && hasLedger: // it speaks of that too, wherever the carts are
		case given[overriddenBy[f.Name]]:
			continue
		}
		if err := flags.Set(f.Name, value); err != nil {
			return fmt.Errorf("%s=%q: %w", name, value, err) // secrets are texts, which any value is
		}
	}
	return nil
}

// ofService matches what Kubernetes has in the environment of every container of a namespace about each Service there whose
// name begins with cartd. It goes by the value, too: CARTD_PORT=8080 is somebody's mistake.
var kubernetesServiceVar = regexp.MustCompile(`^CARTD_([A-Z0-9_]+_)?(` + strings.Join([]string{
	`SERVICE_HOST=[0-9a-f.:]+`,
	`SERVICE_PORT(_[A-Z0-9_]+)?=[0-9]+`, // that of a name, too
	`PORT(_[0-9]+_(TCP|UDP|SCTP))?=(tcp|udp|sctp)://.+`,
	`PORT_[0-9]+_(TCP|UDP|SCTP)_(PROTO=(tcp|udp|sctp)|PORT=[0-9]+|ADDR=[0-9a-f.:]+)`,
}, "|") + `)$`)

// instead names the flag that says where carts are kept instead, for what says where they are or how.
var overriddenBy = map[string]string{databaseURLFlag: dataDirFlag, dataDirFlag: databaseURLFlag, fsyncElsewhereFlag: dataDirFlag}

// variableOf returns the name of the variable that sets a flag, if there is one.
func envName(f *pflag.Flag) string { return program.Variable("cartd", f) }
