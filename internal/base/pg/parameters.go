package pg

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// parameters holds the URL parameters that the driver does not know. It would send them all to the server as settings,
// and the server would reject the login for those that are meant for libpq.
type parameters map[string]string

// take removes a parameter and returns its value, or "" if it is absent.
func (p parameters) take(name string) string {
	value := p[name]
	delete(p, name)
	return value
}

// ignoredParameters are the libpq parameters that cannot affect security or correctness here.
var ignoredParameters = []string{
	"load_balance_hosts",      // only the primary is used
	"tcp_user_timeout",        // statements have their own timeouts
	"gsslib", "gssdelegation", // GSSAPI is never used
	"sslcompression", "authtype", "tty", // obsolete
	"sslkeylogfile", // a debugging aid
}

const (
	noRevocation = "cartd does not check certificate revocation lists"
	noOAuth      = "cartd cannot log in with OAuth; use a password or a client certificate"
	noSCRAMKeys  = "cartd cannot log in with SCRAM keys; use the password"
)

// unsupportedParameters are the libpq parameters that must not be ignored, unless they have a harmless value.
var unsupportedParameters = []struct {
	name     string
	harmless []string
	reason   string
}{
	{"gssencmode", []string{"disable", "prefer"}, "cartd has no GSSAPI encryption; use sslmode=verify-full"},
	{"requiressl", []string{"0"}, "it is obsolete; use sslmode=verify-full"},
	{"requirepeer", nil, "cartd does not check the server's user; protect the socket's directory instead"},
	{"replication", []string{"0", "false", "off", "no"}, "cartd needs an ordinary connection"},
	{"sslcrl", nil, noRevocation},
	{"sslcrldir", nil, noRevocation},
	{"scram_client_key", nil, noSCRAMKeys},
	{"scram_server_key", nil, noSCRAMKeys},
	{"oauth_issuer", nil, noOAuth},
	{"oauth_client_id", nil, noOAuth},
	{"oauth_client_secret", nil, noOAuth},
	{"oauth_scope", nil, noOAuth},
}

// applyParameters applies, ignores or rejects each libpq parameter that the driver does not implement, and leaves the
// server's settings in c. Errors quote no values, because some are secret.
func applyParameters(c *pgconn.Config) error {
	p := parameters(c.RuntimeParams)
	for _, name := range ignoredParameters {
		p.take(name)
	}
	for _, u := range unsupportedParameters {
		if value := p.take(u.name); value != "" && !slices.Contains(u.harmless, value) {
			return fmt.Errorf("%s is not supported: %s", u.name, u.reason)
		}
	}
	if name := p.take("fallback_application_name"); name != "" {
		setDefault(p, "application_name", name)
	}
	if p["client_encoding"] == "auto" {
		p.take("client_encoding")
	}
	if err := cmp.Or(p.applyKeepalives(c), p.applyTLSVersions(c), p.applyHostAddresses(c)); err != nil {
		return err
	}
	// The server would reject a misspelled sslmode too, but only after the password was sent without its protection.
	for _, name := range slices.Sorted(maps.Keys(p)) {
		if strings.HasPrefix(strings.ToLower(name), "ssl") && name != "ssl_renegotiation_limit" { // a session setting
			return fmt.Errorf("unknown parameter %q; TLS is set with sslmode, sslrootcert, sslcert and sslkey", name)
		}
	}
	return nil
}

// applyKeepalives sets the dialer of c. As in libpq, 0 selects the default for the two times and the count.
func (p parameters) applyKeepalives(c *pgconn.Config) (err error) {
	number := func(name, absent string) int {
		n, parseErr := strconv.ParseUint(cmp.Or(p.take(name), absent), 10, 31)
		if parseErr != nil && err == nil {
			err = fmt.Errorf("%s must be a whole number that is not negative", name)
		}
		return int(n)
	}
	dialer := net.Dialer{
		Timeout:   c.ConnectTimeout,
		KeepAlive: -1, // applies only if the following is disabled
		KeepAliveConfig: net.KeepAliveConfig{
			Enable:   number("keepalives", "1") != 0,
			Idle:     time.Duration(number("keepalives_idle", "0")) * time.Second,
			Interval: time.Duration(number("keepalives_interval", "0")) * time.Second,
			Count:    number("keepalives_count", "0"),
		},
	}
	c.DialFunc = dialer.DialContext
	return err
}

var tlsVersions = map[string]uint16{
	"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

// applyTLSVersions limits the TLS versions of c. It never allows one below 1.2.
func (p parameters) applyTLSVersions(c *pgconn.Config) error {
	lowest, knownLowest := tlsVersions[strings.ToLower(cmp.Or(p.take("ssl_min_protocol_version"), "TLSv1.2"))]
	highest, knownHighest := uint16(0), true // 0 is no limit
	if name := p.take("ssl_max_protocol_version"); name != "" {
		highest, knownHighest = tlsVersions[strings.ToLower(name)]
	}
	lowest = max(lowest, tls.VersionTLS12)
	switch {
	case !knownLowest:
		return errors.New("ssl_min_protocol_version must be TLSv1.2 or TLSv1.3")
	case !knownHighest, highest != 0 && highest < lowest:
		return errors.New("ssl_max_protocol_version must be TLSv1.2 or TLSv1.3, and at least ssl_min_protocol_version")
	}
	for _, t := range targets(c) {
		if t.TLSConfig != nil {
			t.TLSConfig.MinVersion, t.TLSConfig.MaxVersion = lowest, highest
		}
	}
	return nil
}

// applyHostAddresses makes c connect to the addresses in hostaddr. The host names still select the password and verify
// the certificate.
func (p parameters) applyHostAddresses(c *pgconn.Config) error {
	list := p.take("hostaddr")
	if list == "" {
		return nil
	}
	named, addresses := servers(c), strings.Split(list, ",")
	// Without a host, the driver has chosen a Unix socket and dropped the TLS settings.
	if len(named) != len(addresses) || slices.ContainsFunc(named, isSocket) {
		return errors.New("hostaddr needs a different host name or port for each address; or give the addresses as the hosts")
	}
	known := make(map[string][]string)
	for i, s := range named {
		if addresses[i] == "" {
			continue
		}
		if _, err := netip.ParseAddr(addresses[i]); err != nil {
			return errors.New("hostaddr must be a list of IP addresses")
		}
		known[s.Host] = append(known[s.Host], hostPort(addresses[i], s.Port))
	}
	lookUp := c.LookupFunc
	c.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		if found, ok := known[host]; ok {
			return found, nil
		}
		return lookUp(ctx, host)
	}
	return nil
}

// unreadVariables maps the libpq variables that protect or direct a connection, and that the driver does not read, to
// their parameters.
var unreadVariables = map[string]string{
	"PGGSSENCMODE": "gssencmode", "PGHOSTADDR": "hostaddr", "PGREQUIREPEER": "requirepeer", "PGREQUIRESSL": "requiressl",
	"PGSSLCRL": "sslcrl", "PGSSLCRLDIR": "sslcrldir",
	"PGSSLMINPROTOCOLVERSION": "ssl_min_protocol_version", "PGSSLMAXPROTOCOLVERSION": "ssl_max_protocol_version",
}

// warnOfUnreadVariables logs each of unreadVariables that is set. That is not an error, because the environment may be
// meant for psql too.
func warnOfUnreadVariables(log *slog.Logger) {
	for _, variable := range slices.Sorted(maps.Keys(unreadVariables)) {
		if value := os.Getenv(variable); !slices.Contains([]string{"", "0", "disable", "prefer"}, value) {
			log.Warn("ignoring a libpq variable; unset it, or put its parameter in the database URL",
				"variable", variable, "parameter", unreadVariables[variable])
		}
	}
}
