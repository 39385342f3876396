package database

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"cartd/internal/base/pg"
)

// Server is a PostgreSQL server, with the credentials and settings of the user's URL.
type Server struct {
	url      string // may contain a password
	database string // the database that url names

	host     string // the name that TLS verifies
	port     uint16
	address  string // the host and port to dial
	user     string
	password string // from the URL, the environment or the password file

	parameters []parameter
}

// parameter is one pair of a URL's query.
type parameter struct {
	name string
	text string // "name=value", escaped as in the URL
}

// ParseServer parses a URL that names one TCP host. The error completes the sentence "the URL is", and never contains
// the password.
func ParseServer(text string) (*Server, error) {
	if err := pg.CheckURL(text); err != nil {
		return nil, err
	}
	config, err := pgconn.ParseConfig(text)
	if err != nil {
		return nil, errors.New("unusable") // a file has changed since CheckURL, and err may quote the password
	}

	// A host has a fallback of its own if it is tried with and without TLS.
	isOtherServer := func(f *pgconn.FallbackConfig) bool { return f.Host != config.Host || f.Port != config.Port }
	if slices.ContainsFunc(config.Fallbacks, isOtherServer) {
		return nil, errors.New("unusable: it lists several servers, and the demo supports one; name only the primary")
	}
	if network, _ := pgconn.NetworkAddress(config.Host, config.Port); network != "tcp" {
		return nil, errors.New("unusable: it leads to a Unix socket, and the demo needs TCP; name a host, as in postgres://me@localhost/postgres")
	}

	dialed := cmp.Or(config.RuntimeParams["hostaddr"], config.Host)
	return &Server{
		url:        text,
		database:   cmp.Or(config.Database, config.User),
		host:       config.Host,
		port:       config.Port,
		address:    hostPort(dialed, config.Port),
		user:       config.User,
		password:   config.Password,
		parameters: parametersOf(text),
	}, nil
}

// parametersOf returns the query of a valid URL. Unlike in [url.Parse], a password may contain a question mark.
func parametersOf(text string) (all []parameter) {
	_, rest, _ := strings.Cut(text, "://")
	if end := strings.IndexAny(rest, "@/"); end >= 0 && rest[end] == '@' {
		rest = rest[end:]
	}

	_, query, _ := strings.Cut(rest, "?")
	for pair := range strings.SplitSeq(query, "&") {
		name, _, _ := strings.Cut(pair, "=")
		name, _ = url.PathUnescape(strings.TrimSpace(name)) // the driver has rejected invalid escapes
		if name != "" {
			all = append(all, parameter{name: name, text: pair})
		}
	}
	return all
}

// replacedParameters would override a part of a node's URL.
var replacedParameters = []string{"host", "hostaddr", "port", "dbname", "database", "user", "password", "search_path"}

// nodeURL returns the URL that reaches a database through the proxy at the given address.
//
// It keeps the host's name, so that TLS verifies the real server. It includes the password, because an entry of the
// password file would match neither the new port nor the new database.
func (s *Server) nodeURL(database string, proxy netip.AddrPort) string {
	var query []string
	for _, p := range s.parameters {
		if !slices.Contains(replacedParameters, p.name) {
			query = append(query, p.text)
		}
	}

	// A new database has no other schema. This parameter takes precedence over options and over the role's settings.
	query = append(query, "search_path=public", "hostaddr="+proxy.Addr().String())

	user := url.User(s.user)
	if s.password != "" {
		user = url.UserPassword(s.user, s.password)
	}
	return urlOf(user, hostPort(s.host, proxy.Port()), database, query)
}

// publicParameters are those that psql may need to connect, and that are not secret.
var publicParameters = []string{"hostaddr", "sslmode", "sslrootcert", "sslcert", "sslkey", "passfile"}

// psql returns the start of a shell command that connects directly to a database. It has no password.
func (s *Server) psql(database string) string {
	var query []string
	for _, p := range s.parameters {
		if slices.Contains(publicParameters, p.name) {
			query = append(query, p.text)
		}
	}

	address := urlOf(url.User(s.user), hostPort(s.host, s.port), database, query)
	return "psql '" + strings.ReplaceAll(address, "'", "%27") + "'"
}

func urlOf(user *url.Userinfo, host, database string, query []string) string {
	u := url.URL{Scheme: "postgres", User: user, Host: host, Path: "/" + database, RawQuery: strings.Join(query, "&")}
	return u.String()
}

func hostPort(host string, port uint16) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
