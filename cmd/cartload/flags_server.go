package main

import (
	"crypto/x509"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/usage"
)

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
