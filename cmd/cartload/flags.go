package main

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/usage"
)

// flagsFromEnv sets each flag that is not on the command line from its environment variable, if present. For example,
// CARTLOAD_RETRY_FOR sets --retry-for.
func flagsFromEnv(flags *pflag.FlagSet) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		name := "CARTLOAD_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		value := os.Getenv(name)
		settable := !f.Changed && f.Name != "help" && f.Name != "version"
		if value == "" || !settable || err != nil {
			return
		}
		if bad := flags.Set(f.Name, value); bad != nil {
			err = fmt.Errorf("%s=%q: %w", name, value, bad)
		}
	})
	return err
}

// withCommand prepends "run" to arguments that name no command but start with a target or a flag.
func withCommand(root *cobra.Command, args []string) []string {
	if cmd, _, _ := root.Find(args); cmd != root || len(args) == 0 {
		return args
	}
	name, _, _ := strings.Cut(args[0], "=")
	isRunFlag := strings.HasPrefix(name, "-") && !slices.Contains([]string{"-h", "--help", "--version"}, name)
	if isTarget(args[0]) || isRunFlag {
		return append([]string{"run"}, args...)
	}
	return args
}

var hostAndPort = regexp.MustCompile(`^[^/=]+:\d+/?$`)

func isTarget(arg string) bool { return strings.Contains(arg, "://") || hostAndPort.MatchString(arg) }

// targetArgs treats a command's positional arguments as values of --target.
func targetArgs(cmd *cobra.Command, args []string) error {
	for _, arg := range args {
		switch {
		case arg == "true" || arg == "false":
			return fmt.Errorf("%q must be joined to its flag with an equals sign, as in --prices=false", arg)
		case !isTarget(arg):
			return fmt.Errorf("%q is not a URL like http://127.0.0.1:8080", arg)
		}
		if err := cmd.Flags().Set("target", withScheme(arg)); err != nil {
			return err
		}
	}
	return nil
}

func withScheme(target string) string {
	if hostAndPort.MatchString(target) {
		return "http://" + target
	}
	return target
}

// semicolonInList matches a semicolon used as a list separator. A URL may contain a semicolon, but not one followed by
// a host and port.
var semicolonInList = regexp.MustCompile(`^[^/]*;|;.*:|/s;`)

// checkLists rejects lists that are separated by semicolons instead of commas.
func checkLists(flags *pflag.FlagSet) error {
	for _, name := range []string{"target", "against", "admin", "against-admin", "mix", "weights", "stages", "assert", "slo", "fail-if"} {
		f := flags.Lookup(name)
		if f == nil {
			continue
		}
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, v := range values {
			if semicolonInList.MatchString(v) {
				return fmt.Errorf("--%s takes a comma, not a semicolon: '%s'", name, strings.ReplaceAll(v, ";", ","))
			}
		}
	}
	return nil
}

// countValue wraps an integer flag so that it accepts the suffixes k and m, as in 10k.
type countValue struct{ pflag.Value }

func (v countValue) Set(text string) error {
	if v.Value.Set(text) == nil {
		return nil
	}
	if n, err := driver.ParseNumber(text); err != nil || v.Value.Set(strconv.FormatFloat(n, 'f', -1, 64)) != nil {
		return errors.New("not a whole number such as 500, 10k or 1m")
	}
	return nil
}

// durationValue wraps a duration flag so that its error shows the expected format.
type durationValue struct{ pflag.Value }

func (v durationValue) Set(text string) error {
	if v.Value.Set(text) != nil {
		return errors.New("a duration needs a unit, as in 500ms, 30s or 2m")
	}
	return nil
}

// acceptUnits wraps integer flags in countValue and duration flags in durationValue.
func acceptUnits(f *pflag.Flag) {
	switch f.Value.Type() {
	case "int", "int64":
		f.Value = countValue{f.Value}
	case "duration":
		f.Value = durationValue{f.Value}
		if f.DefValue == "0s" {
			f.DefValue = "0" // the help omits a default of "0" for any flag type
		}
	}
}

// lagSource describes how a command measures the convergence lag. The zero value means that it does not.
type lagSource struct {
	verified bool
	targets  []string
}

// parseAsserts parses the conditions of --assert.
func parseAsserts(texts []string, lag lagSource) ([]result.Condition, error) {
	if len(texts) == 0 {
		return nil, nil
	}
	conditions, err := result.ParseConditions(strings.Join(texts, ","))
	if err == nil {
		err = checkLag(conditions, lag)
	}
	if err != nil {
		return nil, fmt.Errorf("--assert: %w", err)
	}
	return conditions, nil
}

// checkLag rejects conditions on the convergence lag if the command will not measure it.
func checkLag(conditions []result.Condition, lag lagSource) error {
	for _, c := range conditions {
		switch {
		case !c.Lag:
		case !lag.verified:
			return fmt.Errorf("%q: convergence lag is measured only by cartload verify, or by cartload run with --verify", c.Text)
		case len(lag.targets) < 2:
			return fmt.Errorf("%q: convergence lag cannot be measured with one --target", c.Text)
		}
	}
	return nil
}

const headerHelp = "`header` to send with every request, such as 'Authorization: Bearer KEY', or @FILE with one header per line, which keeps keys " +
	"out of the process list; may be repeated"

// serverFlags holds the flags that name the servers and configure connections to them.
type serverFlags struct {
	targets []string
	headers []string
	http2   bool
	caFile  string
	admins  []string
	pids    []int
}

// flags registers the flags of every command that has targets. several is the help text on how the command uses
// multiple targets.
func (f *serverFlags) flags(flags *pflag.FlagSet, several string) {
	flags.StringSliceVar(&f.targets, "target", []string{"http://127.0.0.1:8080"}, "base `[REGION=]URL` of cartd; may be repeated: "+several)
	flags.StringArrayVarP(&f.headers, "header", "H", nil, headerHelp)
	flags.BoolVar(&f.http2, "http2", false, "use HTTP/2 instead of HTTP/1.1; cartd supports it over TLS")
	flags.StringVar(&f.caFile, "ca-file", "", "PEM `file` of CA certificates to trust in addition to the system's")
}

// usageFlags registers the flags of the commands that report the servers' CPU time and memory.
func (f *serverFlags) usageFlags(flags *pflag.FlagSet) {
	flags.StringSliceVar(&f.admins, "admin", nil, "`URL` of a node's --admin-listen, to read its version, CPU time and memory from /metrics; may be repeated")
	flags.IntSliceVar(&f.pids, "server-pid", nil, "`pid` of a process whose CPU time and memory to report; may be repeated; without this flag and --admin, the local processes that listen at the targets are used (Linux)")
}

// engine validates the flags and returns an engine without workers. Call it only once, because a header or CA file may
// be a pipe.
func (f *serverFlags) engine(stderr io.Writer) (e meter.Engine, err error) {
	e.Stderr, e.Servers.HTTP2 = stderr, f.http2
	e.Servers.Regions, err = endpoint.ParseTargets("--target", f.targets)
	if err != nil {
		return e, err
	}
	e.Servers.Fields, err = endpoint.ParseHeaders(f.headers)
	if err != nil {
		return e, err
	}
	if f.caFile != "" {
		e.Servers.Roots, err = endpoint.ReadRoots(f.caFile)
		if err != nil {
			return e, fmt.Errorf("--ca-file: %w", err)
		}
	}
	e.Watched, err = parseAdmins("--admin", f.admins, e.Servers.Roots)
	for _, pid := range f.pids {
		e.Watched = append(e.Watched, usage.Local(pid))
	}
	return e, err
}

func parseAdmins(flag string, admins []string, roots *x509.CertPool) (sources []usage.Source, err error) {
	for _, admin := range admins {
		s, err := usage.Remote(admin, roots)
		if err != nil {
			return nil, fmt.Errorf("%s %w", flag, err)
		}
		sources = append(sources, s)
	}
	return sources, nil
}

const logHelp = "write each second's measurements to this `file`: .ndjson, .csv or .hlog (HdrHistogram); may be repeated"
