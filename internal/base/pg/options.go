package pg

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
)

// Options configure the connections to a database. The zero value selects the defaults.
type Options struct {
	// Logger receives events that are not returned to any caller, such as unprotected connections.
	// Default: no logging.
	Logger *slog.Logger
	// URLFile is the file that the URL was read from with [ReadURLFile], if any. Each new connection takes its user and
	// password from that file. The password file and the TLS files are read for each new connection in any case.
	URLFile string
	// TimelineFile is the file that keeps the choice among several primaries across restarts. Default: none.
	TimelineFile string
	// ConnectTimeout bounds the time to establish a connection. Default: 2 s.
	ConnectTimeout time.Duration
	// StatementTimeout bounds how long a statement may take. Default: 2 s.
	StatementTimeout time.Duration
	// ReadOnly prevents all writes. It also accepts a standby, and a server that can lose commits.
	ReadOnly bool
	// FsyncElsewhere accepts a server that runs with fsync=off, because its storage makes commits durable by other
	// means. Default: such a server is rejected with [ErrUnsafe].
	FsyncElsewhere bool
	// ReadsPromptly means that the process never pauses while it reads a result, as a backup into a pipe may. The server then
	// also ends a session whose results it cannot deliver. Default: it only probes idle connections.
	ReadsPromptly bool
	// Tracer traces the statements and connections of pools. Default: no tracing.
	Tracer pgx.QueryTracer

	onlyServer string // the host:port to which a pool is restricted, or empty
}

const (
	defaultConnectTimeout = 2 * time.Second
	statementTimeout      = 2 * time.Second
)

// WithDefaults returns o with the defaults in place of zero values.
func (o Options) WithDefaults() Options {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.ConnectTimeout = cmp.Or(o.ConnectTimeout, defaultConnectTimeout)
	o.StatementTimeout = cmp.Or(o.StatementTimeout, statementTimeout)
	return o
}
