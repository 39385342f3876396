package cli

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/base/program"
)

// envPrefix is the prefix of all environment variables that set flags.
const envPrefix = "CARTD_"

// fromEnvironment calls applyEnvironment, and prints a warning for each variable that it has ignored.
func fromEnvironment(cmd *cobra.Command, environ []string) error {
	ignored, err := applyEnvironment(cmd.Flags(), environ)
	for _, v := range ignored {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", v)
	}
	return err
}

// applyEnvironment sets each flag that is not on the command line from its variable, such as --data-dir from
// CARTD_DATA_DIR. It skips and returns the variables that would contradict a flag on the command line; see overriddenBy.
//
// An unknown CARTD_ variable is an error, because it is probably misspelled. There are two exceptions: the variables of
// other commands, since commands often share one environment, and those that Kubernetes sets for a Service.
func applyEnvironment(flags *pflag.FlagSet, environ []string) (ignored ignoredVariables, err error) {
	known := knownVariables(flags)
	given := make(map[string]bool)
	flags.Visit(func(f *pflag.Flag) { given[f.Name] = true })
	hasLedger := given[ledgerURLFlag] || given[ledgerURLFileFlag] ||
		hasEnv(environ, "CARTD_LEDGER_URL") || hasEnv(environ, "CARTD_LEDGER_URL_FILE")

	for _, entry := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, envPrefix) || kubernetesServiceVar.MatchString(entry) {
			continue
		}
		f, ok := known[name]
		if !ok {
			return nil, fmt.Errorf("unknown %s%s", name, didYouMean(envPrefix, name, slices.Sorted(maps.Keys(known))))
		}
		if f == nil || f.Changed || given[secretTwin(flags, f)] || given[urlTwins[f.Name]] {
			continue
		}

		appliesToLedger := f.Name == fsyncElsewhereFlag && hasLedger
		if by := overridingFlag(flags, given, f.Name); by != nil && !appliesToLedger {
			ignored.add(ignoredVariable{name: name, sets: f.Name, by: by.Name}, value)
			continue
		}
		if err := setFromVariable(flags, f.Name, name, value); err != nil {
			return nil, err
		}
	}

	if err := readURLFiles(flags); err != nil {
		return nil, err
	}
	if err := followAdminListen(flags, environ); err != nil {
		return nil, err
	}
	err = fromPlatform(flags, given, environ, &ignored)
	return ignored, err
}

func setFromVariable(flags *pflag.FlagSet, flag, variable, value string) error {
	if err := flags.Set(flag, value); err != nil {
		return fmt.Errorf("%s=%q: %w", variable, value, err) // never a secret: their flags accept any value
	}
	return nil
}

// knownVariables returns the flag of each valid variable. It is nil for the variables of other commands.
func knownVariables(flags *pflag.FlagSet) map[string]*pflag.Flag {
	others := pflag.NewFlagSet("", pflag.ContinueOnError)
	new(config).flags(others)
	new(adminConfig).flags(others)
	new(healthConfig).flags(others)
	new(apiConfig).flags(others)

	known := make(map[string]*pflag.Flag)
	others.VisitAll(func(f *pflag.Flag) { known[envName(f)] = nil })
	flags.VisitAll(func(f *pflag.Flag) {
		if name := envName(f); name != "" {
			known[name] = f
		}
	})
	return known
}

// kubernetesServiceVar matches the NAME=value entries that Kubernetes adds to every container in a namespace, for each
// Service whose name starts with cartd. It matches the value too, so that a mistake such as CARTD_PORT=8080 is still
// reported.
var kubernetesServiceVar = regexp.MustCompile(`^CARTD_([A-Z0-9_]+_)?(` + strings.Join([]string{
	`SERVICE_HOST=[0-9a-f.:]+`,
	`SERVICE_PORT(_[A-Z0-9_]+)?=[0-9]+`, // the suffix is for named ports
	`PORT(_[0-9]+_(TCP|UDP|SCTP))?=(tcp|udp|sctp)://.+`,
	`PORT_[0-9]+_(TCP|UDP|SCTP)_(PROTO=(tcp|udp|sctp)|PORT=[0-9]+|ADDR=[0-9a-f.:]+)`,
}, "|") + `)$`)

// envName returns the name of the environment variable that sets f, or "" if there is none.
func envName(f *pflag.Flag) string { return program.Variable("cartd", f) }

const (
	platformEnvFlag     = "platform-env"
	platformEnvVar      = envPrefix + "PLATFORM_ENV"
	platformDatabaseVar = "DATABASE_URL"
)

// followsPlatform reports whether --platform-env is set. A command without that flag passes nil and follows its variable, so
// that restore or migrate uses the same database as the nodes.
func followsPlatform(flag *pflag.Flag, environ []string) bool {
	setting, _ := lookupEnv(environ, platformEnvVar)
	if flag != nil {
		setting = flag.Value.String()
	}
	on, _ := strconv.ParseBool(setting)
	return on
}

// fromPlatform applies the variables PORT and DATABASE_URL, if --platform-env is set. It runs after the CARTD_
// variables have been applied; onCommandLine holds the flags that were set before those.
func fromPlatform(flags *pflag.FlagSet, onCommandLine map[string]bool, environ []string, ignored *ignoredVariables) error {
	if !followsPlatform(flags.Lookup(platformEnvFlag), environ) {
		return nil
	}

	followsPort := flags.Lookup(platformEnvFlag) != nil && !onCommandLine[listenFlag]
	if port, ok := lookupEnv(environ, "PORT"); ok && followsPort {
		if err := listenOnPort(flags, port); err != nil {
			return err
		}
	}

	url, ok := lookupEnv(environ, platformDatabaseVar)
	switch {
	case !ok, flags.Lookup(databaseURLFlag) == nil:
		return nil
	case flags.Changed(databaseURLFlag), flags.Changed(databaseURLFileFlag):
		return nil
	case onCommandLine[dataDirFlag]:
		ignored.add(ignoredVariable{name: platformDatabaseVar, sets: databaseURLFlag, by: dataDirFlag}, url)
		return nil
	case url == "":
		return errors.New("DATABASE_URL is empty; set it to a PostgreSQL database, or remove it to store carts in --data-dir")
	}
	return flags.Set(databaseURLFlag, url)
}

// listenOnPort sets the port of --listen. It replaces that of CARTD_LISTEN, which the image sets, but keeps its host.
// Without that variable the host is empty, because a platform's router connects from outside.
func listenOnPort(flags *pflag.FlagSet, port string) error {
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return fmt.Errorf("PORT is %q; it must be a port number, such as 8080", port)
	}
	host := ""
	if f := flags.Lookup(listenFlag); f.Changed {
		var err error
		host, _, err = net.SplitHostPort(f.Value.String())
		if err != nil {
			return fmt.Errorf("--%s is %q; it must be an address such as 127.0.0.1:8080", listenFlag, f.Value)
		}
	}
	return flags.Set(listenFlag, net.JoinHostPort(host, port))
}

func hasEnv(environ []string, name string) bool {
	_, ok := lookupEnv(environ, name)
	return ok
}

// lookupEnv returns the value of the last entry for name in environ.
func lookupEnv(environ []string, name string) (value string, ok bool) {
	for _, entry := range slices.Backward(environ) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value, true
		}
	}
	return "", false
}
