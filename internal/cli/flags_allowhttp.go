package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"cartd/internal/base/loopback"
)

// httpHosts is the value of --allow-http: the hosts that a node may call without TLS.
type httpHosts struct{ loopback.Hosts }

// allowHTTPFlag returns the value of --allow-http. Several groups of flags depend on it, and the first declares it on f.
func allowHTTPFlag(f *pflag.FlagSet) *httpHosts {
	const name = "allow-http"
	if f.Lookup(name) == nil {
		f.Var(new(httpHosts), name, "host that may be called without TLS for webhooks, key sets and the shop's endpoints, "+
			"such as shop.default.svc; may be repeated")
	}
	return f.Lookup(name).Value.(*httpHosts)
}

func (h *httpHosts) Type() string   { return "strings" }
func (h *httpHosts) String() string { return strings.Join(h.Hosts, ",") }

func (h *httpHosts) Set(text string) error {
	hosts := loopback.Hosts(strings.Fields(strings.ReplaceAll(text, ",", " ")))
	if err := hosts.Check(); err != nil {
		return fmt.Errorf("it has %w", err)
	}
	h.Hosts = append(h.Hosts, hosts...)
	return nil
}
