package pg

import (
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"cartd/internal/base/pg/primary"
)

const (
	// closeIdleAfter is longer than a minute, so that the notes that are saved every minute keep one writer connected.
	closeIdleAfter = 2 * time.Minute
	// pingIdleAfter is longer than the driver's one second, which would add a ping to each check and heartbeat.
	pingIdleAfter = 2 * time.Second
)

// Source supplies the configuration of each new connection. The credentials, which are the user, the password and the
// contents of the TLS files, are read again each time. Everything else is fixed at startup, so a file that is wrong or
// half written can neither redirect connections nor weaken them. It is safe for concurrent use.
type Source struct {
	config *pgxpool.Config // as of startup; not modified once connections are made
	url    string          // as of startup; contains the password
	file   string          // see [Options.URLFile]
	opts   Options         // with their defaults
	log    *slog.Logger

	verifiesByDefault bool        // see [verifyByDefault]
	failedDefault     atomic.Bool // some server has failed that verification

	chooser  *primary.Chooser
	loggedIn atomic.Bool // some connection has succeeded
	reached  atomic.Bool // see [Source.WasReached]

	mu      sync.Mutex     // guards the fields below; held while the files are read, so that an older read cannot win
	latest  *pgconn.Config // has the latest usable credentials
	problem error          // why the files were last rejected, or nil
	user    string         // the latest user that was found to use schema
	schema  string         // the current schema of the first connection; empty if unknown
}

// NewSource parses url, and logs the ways in which its connections are less protected than they should be.
func NewSource(url string, opts Options) (*Source, error) {
	config, err := parseURL(url)
	if err != nil {
		return nil, fmt.Errorf("the URL is %w", err)
	}
	resolved, err := resolveParameters(url)
	if err != nil {
		return nil, fmt.Errorf("the URL is unusable: %w", err)
	}

	if !strings.Contains(url, "pool_max_conn_idle_time=") {
		config.MaxConnIdleTime = closeIdleAfter
	}
	config.ShouldPing = func(_ context.Context, c pgxpool.ShouldPingParams) bool { return c.IdleDuration > pingIdleAfter }
	opts = opts.WithDefaults()
	log := opts.Logger
	warnOfExposure(&config.ConnConfig.Config, log)
	warnOfUnreadVariables(log)
	s := &Source{config: config, url: url, opts: opts, log: log, latest: &config.ConnConfig.Config}
	s.verifiesByDefault = len(verifiedByDefault(&config.ConnConfig.Config, resolved)) > 0
	s.chooser = s.newChooser()
	if info, err := os.Stat(opts.URLFile); err != nil || info.Mode().IsRegular() { // a pipe can be read only once
		s.file = opts.URLFile
	}
	return s, nil
}

// Hosts returns the distinct servers of the URL, as host:port.
func (s *Source) Hosts() []string { return hosts(s.config) }

// Options returns the options of the source, with their defaults.
func (s *Source) Options() Options { return s.opts }

// renew puts the current credentials into c, which is a copy of s.config's. If the files cannot be used, it logs that
// once and supplies the previous credentials.
func (s *Source) renew(c *pgx.ConnConfig) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next, err := s.rereadLocked()
	switch {
	case err == nil:
		if s.problem != nil || next.User != s.latest.User || next.Password != s.latest.Password {
			s.log.Info("reloaded the database credentials", "database", address(s.config), "user", next.User)
		}
		s.latest = next
	case s.problem == nil || s.problem.Error() != err.Error():
		s.log.Error("cannot reload the database credentials; keeping the previous ones", "database", address(s.config), "error", err)
	}
	s.problem = err
	c.User = s.latest.User
	c.Password = s.latest.Password
	c.TLSConfig = s.latest.TLSConfig
	c.Fallbacks = s.latest.Fallbacks
}

const restartToSwitch = "correct it, or restart the node to switch"

// rereadLocked reads the URL and the files that it names, and checks that only the credentials have changed.
func (s *Source) rereadLocked() (_ *pgconn.Config, err error) {
	url := s.url
	if s.file != "" {
		url, err = ReadURLFile(s.file)
		if err != nil {
			return nil, err
		}
	}
	config, err := parseURL(url)
	if err != nil {
		return nil, fmt.Errorf("the URL is %w", err)
	}
	next := &config.ConnConfig.Config
	switch {
	case address(config) != address(s.config) || searchPath(config) != searchPath(s.config):
		// The new address is not quoted, because a truncated URL has the user and password in its place.
		return nil, errors.New("the URL now names another server, database or schema; " + restartToSwitch)
	case !slices.Equal(protections(next), protections(s.latest)):
		return nil, errors.New("the TLS settings have changed, or a TLS file is gone; " + restartToSwitch)
	case next.Password == "" && s.latest.Password != "" && next.User == s.latest.User:
		return nil, errors.New("the password is gone from the URL or the password file; " + restartToSwitch)
	}
	return next, nil
}

// protection describes the TLS settings of one connection attempt, apart from the contents of their files.
type protection struct {
	encrypted, checksName, checksChain, privateCA, clientCertificate bool
	lowestVersion                                                    uint16
}

func protections(c *pgconn.Config) (all []protection) {
	for _, t := range targets(c) {
		all = append(all, protectionOf(t.TLSConfig))
	}
	return all
}

func protectionOf(t *tls.Config) protection {
	if t == nil {
		return protection{}
	}
	return protection{
		encrypted: true, checksName: !t.InsecureSkipVerify, checksChain: t.VerifyPeerCertificate != nil,
		privateCA: t.RootCAs != nil, clientCertificate: len(t.Certificates) > 0, lowestVersion: t.MinVersion,
	}
}

// ErrOtherSchema means that a user from a changed URL file would find other tables.
var ErrOtherSchema = errors.New("the URL's new user has another current schema; give it the same search_path and privileges as the previous user")

// accept checks a new connection. The schema can depend on the user, so a user from a changed URL file is rejected if
// it would find other tables.
func (s *Source) accept(ctx context.Context, c *pgx.Conn) error {
	s.loggedIn.Store(true)
	if s.file == "" {
		return nil
	}
	user := c.Config().User
	s.mu.Lock()
	checked := user == s.user
	s.mu.Unlock()
	if checked {
		return nil
	}
	var schema string
	if err := c.QueryRow(ctx, "SELECT coalesce(current_schema()::TEXT, '')", pgx.QueryExecModeExec).Scan(&schema); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.schema != "" && schema != s.schema {
		return ErrOtherSchema
	}
	s.schema = schema
	if schema != "" {
		s.user = user
	}
	return nil
}

// Explain adds the remedy, and what the source knows, to the error of a connection attempt. Pools do so by themselves.
func (s *Source) Explain(err error) error {
	err = explain(err)
	if !errors.As(err, new(*pgconn.ConnectError)) {
		return s.explainDefaultSSLMode(err) // such as a timeout
	}
	if primary.IsFull(err) {
		s.reached.Store(true)
	}
	err = s.explainDefaultSSLMode(err)
	if !s.loggedIn.Load() && isLoginMisconfigured(err) {
		err = firstLoginError{err}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.problem != nil {
		return fmt.Errorf("%w; cannot reload the credentials: %s", err, s.problem.Error())
	}
	return err
}

// OpenDB returns connections outside the pools, for changing the schema. They have no statement timeout unless the URL sets
// one. Behind a pooler, the timeout is not set at all. The caller must close the result.
func (s *Source) OpenDB() *sql.DB {
	return s.OpenDBWith(func(*pgx.ConnConfig) {})
}

// OpenDBWith is like OpenDB, but lets adjust change the connections' configuration.
func (s *Source) OpenDBWith(adjust func(*pgx.ConnConfig)) *sql.DB {
	config := s.config.ConnConfig.Copy()
	migration := s.opts.forMigration(config)
	adjust(config)

	connector := stdlib.GetConnector(*config,
		stdlib.OptionBeforeConnect(func(ctx context.Context, c *pgx.ConnConfig) error {
			s.renew(c)
			s.steer(ctx, c)
			s.trackReach(c)
			return nil
		}),
		stdlib.OptionAfterConnect(func(ctx context.Context, c *pgx.Conn) error {
			err := s.opts.tryKeepAlives(c, func(keepAlives settings) error {
				_, err := migration.begin(ctx, c, keepAlives)
				return err
			})
			if err == nil {
				err = s.accept(ctx, c)
			}
			if err != nil {
				_ = c.Close(ctx) // the driver would leak it
			}
			return err
		}))
	return sql.OpenDB(limitedConnector{connector})
}

// forMigration configures c for long-running statements, and returns the session settings to apply.
func (o Options) forMigration(c *pgx.ConnConfig) settings {
	c.ConnectTimeout = o.ConnectTimeout
	c.DefaultQueryExecMode = pgx.QueryExecModeExec // no named prepared statements, which a pooler would leak to other clients
	setDefault(c.RuntimeParams, "application_name", "cartd migrate")
	o.chooseServer(c, forReading) // a read-only server is enough if the schema is up to date
	return o.settings(c, 0)
}
