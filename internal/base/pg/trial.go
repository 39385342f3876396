package pg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Trial is the result of one login to each server of a URL. Its errors never contain the password.
type Trial struct {
	// Reached is true if any server accepted the login.
	Reached bool
	// Refused is the error of the first server that lacks the TLS or the certificate that the URL requires, with the remedy.
	Refused error
	// Fatal is true if Refused would keep a node from starting or becoming ready.
	Fatal bool
	// Untested is the error of the first server that failed for another reason, such as an outage or a wrong password.
	Untested error
}

// Try logs in to each server of the URL, with the TLS settings of any other connection. It changes nothing.
func (s *Source) Try(ctx context.Context) Trial {
	var t Trial
	hasPrimary := false
	for _, host := range s.Hosts() {
		isPrimary, err := s.tryServer(ctx, host)
		switch {
		case err == nil:
			t.Reached = true
			hasPrimary = hasPrimary || isPrimary
		case failsTLS(err):
			t.Refused = cmp.Or(t.Refused, fmt.Errorf("%w; %s", explain(err), s.tlsRemedy()))
		default:
			t.Untested = cmp.Or(t.Untested, explain(err))
		}
	}

	// With a stated sslmode, a node assumes that the primary is the server that is down. See also explainDefaultSSLMode.
	countsAsOutage := t.Untested != nil && !s.verifiesByDefault
	t.Fatal = t.Refused != nil && !hasPrimary && !countsAsOutage
	return t
}

func (s *Source) tryServer(ctx context.Context, host string) (isPrimary bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, s.opts.ConnectTimeout)
	defer cancel()

	conn, err := s.connectTo(ctx, host)
	if err != nil {
		return false, err
	}
	defer conn.Close(ctx) //nolint:errcheck // read-only

	results, err := conn.Exec(ctx, "SELECT pg_is_in_recovery()").ReadAll()
	if err != nil {
		return false, err
	}
	return string(results[0].Rows[0][0]) == "f", nil
}

// failsTLS reports whether an attempt to connect to one server ended because of TLS.
func failsTLS(err error) bool {
	if errors.As(err, new(*pgconn.PgError)) { // the server has seen the login, perhaps in a second attempt without TLS
		return false
	}
	return hasTLSFailure(err) || strings.Contains(err.Error(), "x509: ") // sslmode=verify-ca returns that package's errors directly
}

// tlsRemedy returns the advice for a server that has failed the URL's TLS settings.
func (s *Source) tlsRemedy() string {
	if implicit := DescribeImplicitTLS(s.url); implicit != "" {
		return "the URL " + implicit
	}
	return "correct the server's TLS settings, or sslmode and sslrootcert in the URL"
}
