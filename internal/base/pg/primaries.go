package pg

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"cartd/internal/base/pg/primary"
)

// This file applies the rule of package primary to the driver's connections.

// Chooser returns the chooser among the URL's primaries. The owner of a source that writes must run its Watch method.
func (s *Source) Chooser() *primary.Chooser { return s.chooser }

// newChooser returns a chooser among the servers of s.
func (s *Source) newChooser() *primary.Chooser {
	c := primary.NewChooser(hosts(s.config), s.connectTo, s.opts.ConnectTimeout, s.log)
	if s.opts.TimelineFile != "" {
		c.Remember(s.opts.TimelineFile)
	}
	return c
}

// connectTo implements [primary.ConnectFunc].
func (s *Source) connectTo(ctx context.Context, host string) (*pgconn.PgConn, error) {
	c := s.config.ConnConfig.Copy()
	s.renew(c)
	restrictTo(&c.Config, host)
	c.ValidateConnect = nil
	setDefault(c.RuntimeParams, "application_name", "cartd survey")
	delete(c.RuntimeParams, "statement_timeout") // a pooler would reject it
	return pgconn.ConnectConfig(ctx, &c.Config)
}

// wantsPrimary reports whether target_session_attrs is unset, read-write or primary. It compares the driver's functions,
// because the value may come from a service file.
func wantsPrimary(c *pgx.ConnConfig) bool {
	if c.ValidateConnect == nil {
		return !asksForAny(c)
	}
	is := func(f pgconn.ValidateConnectFunc) bool {
		return reflect.ValueOf(f).Pointer() == reflect.ValueOf(c.ValidateConnect).Pointer()
	}
	return is(pgconn.ValidateConnectTargetSessionAttrsReadWrite) || is(pgconn.ValidateConnectTargetSessionAttrsPrimary)
}

var errDoubtfulStandby = fmt.Errorf("%w: it is a standby, and may follow the wrong primary", primary.ErrNotChosen)

// steer configures one connection, whose context is ctx, to try the server in use first and to reject other primaries.
func (s *Source) steer(ctx context.Context, c *pgx.ConnConfig) {
	if len(servers(&c.Config)) < 2 || !wantsPrimary(s.config.ConnConfig) {
		return
	}
	tryFirst(&c.Config, s.chooser.First())
	dialedHost := trackHost(&c.Config)
	checkRole := c.ValidateConnect
	rejectedPrimary := false
	// The driver's context is not used, because a survey that waits for a silent host outlasts it.
	c.ValidateConnect = func(_ context.Context, conn *pgconn.PgConn) error {
		standby, err := s.chooser.Admit(ctx, dialedHost(), conn)
		switch {
		case err != nil:
			rejectedPrimary = rejectedPrimary || errors.Is(err, primary.ErrNotChosen)
			return err
		case checkRole != nil:
			ctx, cancel := context.WithTimeout(ctx, c.ConnectTimeout)
			defer cancel()
			return checkRole(ctx, conn)
		case standby && rejectedPrimary:
			return errDoubtfulStandby
		}
		return nil
	}
}

// tryFirst moves the connection attempts for the server at address to the front.
func tryFirst(c *pgconn.Config, address string) {
	own, others := splitTargets(c, address)
	setTargets(c, slices.Concat(own, others))
}

// restrictTo removes the connection attempts for all servers but the one at address.
func restrictTo(c *pgconn.Config, address string) {
	own, _ := splitTargets(c, address)
	setTargets(c, own)
	lookUp := c.LookupFunc
	c.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		found, err := lookUp(ctx, host)
		return atPort(found, c.Port), err
	}
}

// atPort returns the resolved addresses of a host that apply to one port. With hostaddr, they already have ports, and
// include those of other servers with the same name.
func atPort(resolved []string, port uint16) (addresses []string) {
	for _, address := range resolved {
		ip, _, err := net.SplitHostPort(address)
		if err != nil {
			addresses = append(addresses, hostPort(address, port))
		} else if address == hostPort(ip, port) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

func splitTargets(c *pgconn.Config, address string) (own, others []*pgconn.FallbackConfig) {
	for _, t := range targets(c) {
		if hostPort(t.Host, t.Port) == address {
			own = append(own, t)
		} else {
			others = append(others, t)
		}
	}
	return own, others
}

func setTargets(c *pgconn.Config, attempts []*pgconn.FallbackConfig) {
	c.Host = attempts[0].Host
	c.Port = attempts[0].Port
	c.TLSConfig = attempts[0].TLSConfig
	c.Fallbacks = attempts[1:]
}

// trackHost returns a function that names the listed server which c has dialed last. The driver reveals only its resolved
// address.
func trackHost(c *pgconn.Config) (dialedHost func() string) {
	resolved := make(map[string][]string)
	lookUp := c.LookupFunc
	c.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		found, err := lookUp(ctx, host)
		resolved[host] = append(resolved[host], found...)
		return found, err
	}
	var dialed atomic.Pointer[string] // other goroutines dial to cancel statements
	dial := c.DialFunc
	c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		dialed.Store(&address)
		return dial(ctx, network, address)
	}
	return func() string {
		address := *dialed.Load()
		for _, t := range servers(c) {
			_, unresolved := pgconn.NetworkAddress(t.Host, t.Port)
			if address == unresolved || slices.Contains(atPort(resolved[t.Host], t.Port), address) {
				return hostPort(t.Host, t.Port)
			}
		}
		return hostPort(c.Host, c.Port)
	}
}
