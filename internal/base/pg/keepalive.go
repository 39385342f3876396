package pg

import (
	"errors"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// By default, a server keeps the session of a vanished client for over two hours, and counts it against max_connections.
// These settings make it end the session after silenceLimit.
const (
	keepAliveIdle     = 20 * time.Second // longer than the client's default, so that only one side probes a healthy connection
	keepAliveInterval = 5 * time.Second
	keepAliveCount    = 5
	silenceLimit      = keepAliveIdle + keepAliveCount*keepAliveInterval
)

// setKeepAlives is a further condition for setForSession, so that it needs no round trip of its own. It is always true, and
// applies the settings in $4 and $5 to a direct TCP connection, except those that an operator has set. On Linux,
// tcp_user_timeout cuts the probing short, so it is also skipped if an operator has set any of the others.
const setKeepAlives = ` AND 0 <= (
	WITH unset AS (SELECT name FROM pg_settings WHERE name = ANY($4::TEXT[]) AND source = 'default')
	SELECT count(set_config(name, setting, false))
	FROM unnest($4::TEXT[], $5::TEXT[]) AS k (name, setting) JOIN unset USING (name)
	WHERE pg_backend_pid()::BIGINT = $3 AND inet_client_addr() IS NOT NULL
		AND (name <> 'tcp_user_timeout' OR (SELECT count(*) FROM unset) = cardinality($4::TEXT[])))`

// keepAlives returns the settings with which the server notices that its client is gone.
func (o Options) keepAlives() settings {
	var s settings
	add := func(name string, value int) {
		s.names = append(s.names, name)
		s.values = append(s.values, strconv.Itoa(value))
	}

	add("tcp_keepalives_idle", int(keepAliveIdle/time.Second))
	add("tcp_keepalives_interval", int(keepAliveInterval/time.Second))
	add("tcp_keepalives_count", keepAliveCount)
	if o.ReadsPromptly { // no probes are sent while data is unacknowledged
		add("tcp_user_timeout", int(silenceLimit/time.Millisecond))
	}
	return s
}

// tryKeepAlives calls begin to set up the session of c. If the server rejects that, it calls begin again without keep-alives.
func (o Options) tryKeepAlives(c *pgx.Conn, begin func(keepAlives settings) error) error {
	if c.PgConn().Conn().RemoteAddr().Network() == "unix" {
		return begin(settings{})
	}

	err := begin(o.keepAlives())
	rejected := errors.As(err, new(*pgconn.PgError)) && !c.IsClosed()
	if rejected {
		return begin(settings{})
	}
	return err
}
