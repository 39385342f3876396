package pg

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// sslModeChoices is the remedy for a server that fails the default sslmode.
const sslModeChoices = "add sslrootcert=FILE for a private CA, sslmode=require to encrypt without verifying, " +
	"or sslmode=disable for a private network without TLS"

// statesSSLMode reports whether the result of [resolveParameters] selects an sslmode.
func (p parameters) statesSSLMode() bool {
	return p["sslmode"] != "" || p["ssl"] == "true" || p["sslrootcert"] == "system"
}

// checkSystemRoots returns an error if sslrootcert=system contradicts a stated sslmode that allows plain text. The driver would
// ignore that mode. A Unix socket never uses TLS, so there the mode does not matter.
func checkSystemRoots(c *pgconn.Config, databaseURL string) error {
	p, err := resolveParameters(databaseURL)
	if err != nil {
		return err
	}

	allowsPlainText := slices.Contains([]string{"disable", "allow", "prefer"}, p["sslmode"])
	usesTLS := slices.ContainsFunc(targets(c), func(t *pgconn.FallbackConfig) bool { return t.TLSConfig != nil })
	if p["sslrootcert"] == "system" && allowsPlainText && usesTLS {
		return fmt.Errorf("sslmode=%s contradicts sslrootcert=system, which requires a verified certificate; "+
			"remove one of them from the URL, PGSSLMODE or PGSSLROOTCERT", p["sslmode"])
	}
	return nil
}

// verifyByDefault applies sslmode=verify-full to the servers on other machines, unless a mode is stated. The driver's default
// would send the password to any server, even without TLS. It must run before [applyParameters], which removes hostaddr from c.
func verifyByDefault(c *pgconn.Config, databaseURL string) error {
	p, err := resolveParameters(databaseURL)
	if err != nil || p.statesSSLMode() {
		return err
	}

	local := localHosts(c)
	var kept []*pgconn.FallbackConfig
	for _, t := range targets(c) {
		switch {
		case local[t.Host]:
			kept = append(kept, t)
		case t.TLSConfig != nil:
			t.TLSConfig.InsecureSkipVerify = false
			t.TLSConfig.VerifyPeerCertificate = nil // set for sslnegotiation=direct with sslrootcert
			t.TLSConfig.ServerName = t.Host
			kept = append(kept, t)
		}
	}
	setTargets(c, kept)
	return nil
}

// localHosts returns the hosts of c that are on this machine. It resolves no names, because an impostor may control DNS.
func localHosts(c *pgconn.Config) map[string]bool {
	local := make(map[string]bool)
	named := servers(c)
	for _, s := range named {
		local[s.Host] = isSocket(s) || isLoopback(s.Host)
	}

	for i, address := range strings.Split(c.RuntimeParams["hostaddr"], ",") {
		leadsElsewhere := address != "" && !isLoopback(address)
		if leadsElsewhere && i < len(named) && !isSocket(named[i]) {
			local[named[i].Host] = false
		}
	}
	return local
}

func isLoopback(host string) bool {
	address, _ := netip.ParseAddr(host)
	return address.IsLoopback() || strings.EqualFold(host, "localhost")
}

// verifiedByDefault returns the servers to which [verifyByDefault] has applied. p is the result of [resolveParameters].
func verifiedByDefault(c *pgconn.Config, p parameters) (all []string) {
	if p.statesSSLMode() {
		return nil
	}

	for _, s := range servers(c) {
		if protectionOf(s.TLSConfig).checksName {
			all = append(all, hostPort(s.Host, s.Port))
		}
	}
	return all
}

// DescribeImplicitTLS describes the checks of the server's certificate that a valid URL gets without asking for them, or
// returns "" if there are none. The result completes the sentence "the URL", and never contains the password.
func DescribeImplicitTLS(text string) string {
	config, err := parseURL(text)
	if err != nil {
		return ""
	}
	p, err := resolveParameters(text)
	if err != nil {
		return ""
	}

	c := &config.ConnConfig.Config
	if verified := verifiedByDefault(c, p); len(verified) > 0 {
		return fmt.Sprintf("states no sslmode, so %s must have a trusted certificate for that name, as with sslmode=verify-full; otherwise %s",
			strings.Join(verified, " and "), sslModeChoices)
	}

	lacksRoots := func(t *pgconn.FallbackConfig) bool {
		protection := protectionOf(t.TLSConfig)
		return protection.checksChain && !protection.privateCA
	}
	if slices.ContainsFunc(targets(c), lacksRoots) {
		return "has sslmode=verify-ca without sslrootcert, so the server's certificate must also match the host name; " +
			"otherwise use the name in the certificate, or add sslrootcert=FILE with the server's own CA"
	}
	return ""
}

// hasTLSFailure reports whether any server of a connection attempt refused TLS or failed the handshake, whatever the others did.
func hasTLSFailure(err error) bool {
	attempt, ok := errors.AsType[*pgconn.ConnectError](err)
	if !ok {
		return false
	}

	// Package tls has no type for most of its errors, but gives them all this prefix.
	return containsAny(oneLine{attempt}.Error(), []string{refusedTLS, " tls: "})
}

// explainDefaultSSLMode names the choices if a server has failed the default sslmode. Until the primary is reached, it also
// marks err as [ErrFirstLogin] and keeps doing so in an outage, which would otherwise let a rollout continue.
func (s *Source) explainDefaultSSLMode(err error) error {
	if err == nil || !s.verifiesByDefault {
		return err
	}

	failed := hasTLSFailure(err)
	if failed {
		s.failedDefault.Store(true)
	}

	switch {
	case s.failedDefault.Load() && !s.reached.Load():
		return firstLoginError{withSSLModeChoices(err)}
	case failed:
		return withSSLModeChoices(err)
	}
	return err
}

func withSSLModeChoices(err error) error {
	return fmt.Errorf("%w; a server has failed the default sslmode=verify-full; in the URL, %s", err, sslModeChoices)
}
