package cli

import (
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"cartd/internal/ops/status"
)

// overriddenBy maps each flag that configures one kind of store to the flag that selects the other kind. If that other
// flag is on the command line, the first flag's variable is ignored.
var overriddenBy = map[string]string{
	databaseURLFlag: dataDirFlag, databaseURLFileFlag: dataDirFlag, dataDirFlag: databaseURLFlag, fsyncElsewhereFlag: dataDirFlag,
}

// overridingFlag returns the flag on the command line that selects another store than the named flag configures, or nil.
func overridingFlag(flags *pflag.FlagSet, onCommandLine map[string]bool, name string) *pflag.Flag {
	other := overriddenBy[name]
	for _, candidate := range []string{other, urlTwins[other]} {
		if onCommandLine[candidate] {
			return flags.Lookup(candidate)
		}
	}
	return nil
}

// ignoredVariables lists the variables that a flag for the other store has overridden. It never holds their values, which may
// contain a password.
type ignoredVariables []status.IgnoredVariable

// add records a variable, unless it is empty and so configures nothing.
func (all *ignoredVariables) add(name, value string, by *pflag.Flag) {
	if value != "" {
		*all = append(*all, status.IgnoredVariable{Name: name, Flag: by.Name, Instead: envName(by)})
	}
}

// warnOfDatabase prints a warning for each variable that names the carts' database, for a command that supports only SQLite.
func warnOfDatabase(w io.Writer, environ []string) {
	names := []string{"CARTD_DATABASE_URL", "CARTD_DATABASE_URL_FILE"}
	if followsPlatform(nil, environ) {
		names = append(names, platformDatabaseVar)
	}

	for _, name := range names {
		if value, _ := lookupEnv(environ, name); value != "" {
			fmt.Fprintf(w, "warning: %s is ignored, because this command supports only --%s\n", name, dataDirFlag)
		}
	}
}
