package cli

import (
	"fmt"
	"io"

	"github.com/spf13/pflag"
)

// overriddenBy maps each flag that configures one kind of store to the flag that selects the other kind. If that other
// flag is on the command line, the first flag's variable is ignored. For a node, see [ignoredVariables.applyToNode].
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

// ignoredVariable is a variable that a flag for the other store has overridden.
type ignoredVariable struct {
	name string
	sets string // the flag that it would have set
	by   string // the flag that overrides it
}

func (v ignoredVariable) String() string {
	return fmt.Sprintf("%s is ignored, because --%s is on the command line", v.name, v.by)
}

// ignoredVariables never holds the variables' values, which may contain a password.
type ignoredVariables []ignoredVariable

// add records a variable, unless its value is empty and so configures nothing.
func (all *ignoredVariables) add(v ignoredVariable, value string) {
	if value != "" {
		*all = append(*all, v)
	}
}

// applyToNode applies the variables after all, because a node uses a data directory beside its database. The exception is a
// database that --data-dir overrides, which is an error: either store may be the one with the shop's orders.
func (all ignoredVariables) applyToNode(flags *pflag.FlagSet, environ []string) error {
	for _, v := range all {
		if v.sets == databaseURLFlag || v.sets == databaseURLFileFlag {
			return fmt.Errorf("--%s selects SQLite, but %s selects PostgreSQL; if the node has run with these settings, "+
				"its carts and orders are in SQLite, so unset %[2]s; to use PostgreSQL, replace the flag with %[3]s",
				dataDirFlag, v.name, dataDirVar)
		}

		if v.sets == fsyncElsewhereFlag && !flags.Changed(databaseURLFlag) {
			continue // there is no server that it could describe
		}

		value, _ := lookupEnv(environ, v.name)
		if err := setFromVariable(flags, v.sets, v.name, value); err != nil {
			return err
		}
	}
	return nil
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
