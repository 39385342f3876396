package pg

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"cartd/internal/base/textfile"
)

// errURL quotes no part of the URL, because any part of an unparsable URL may be the password.
var errURL = errors.New("not a URL like postgres://user@host:5432/database?name=value; " +
	"in a password or value, write / ? # [ ] @ % = & and a space as %2F %3F %23 %5B %5D %40 %25 %3D %26 and %20")

// CheckURL returns an error if text is not a valid PostgreSQL URL, or names a TLS file that cannot be used. The error
// completes the sentence "the URL is", and never contains the password.
func CheckURL(text string) error {
	_, err := parseURL(text)
	return err
}

// splitPassword matches a URL whose password has an unescaped slash. The driver would take the rest of the password
// for the database's name, which errors quote.
var splitPassword = regexp.MustCompile(`^[^/]+//[^/]*/[^?]*@[^?]*[/:]`)

// parseURL parses a URL and reads the password file and the TLS files.
func parseURL(text string) (*pgxpool.Config, error) {
	// The driver also accepts libpq's keyword syntax.
	hasScheme := strings.HasPrefix(text, "postgres://") || strings.HasPrefix(text, "postgresql://")
	if !hasScheme || splitPassword.MatchString(text) {
		return nil, errURL
	}
	config, err := pgxpool.ParseConfig(text)
	if err != nil {
		return nil, explainParseError(err)
	}
	for _, t := range targets(&config.ConnConfig.Config) {
		if strings.Contains(t.Host, "@") && !isSocket(t) { // the rest of a password with an unescaped @
			return nil, errURL
		}
	}
	if err := checkSystemRoots(&config.ConnConfig.Config, text); err != nil {
		return nil, fmt.Errorf("unusable: %w", err)
	}
	if err := verifyByDefault(&config.ConnConfig.Config, text); err != nil {
		return nil, fmt.Errorf("unusable: %w", err)
	}
	if err := applyParameters(&config.ConnConfig.Config); err != nil {
		return nil, fmt.Errorf("unusable: %w", err)
	}
	if err := pinClientCertificate(&config.ConnConfig.Config, text); err != nil {
		return nil, fmt.Errorf("unusable: %w", err)
	}
	return config, nil
}

// tlsErrors rewords the driver's errors so that they name the parameter.
var tlsErrors = strings.NewReplacer(
	"unable to read CA file", "cannot read sslrootcert",
	"unable to add CA to cert pool", "the file sslrootcert contains no PEM certificate",
	"unable to read sslkey", "cannot read sslkey",
	"failed to decode sslkey", "the file sslkey contains no PEM key",
	"unable to read cert", "cannot read sslcert",
	"unable to load cert", "cannot use sslcert with sslkey",
	"unable to find sslpassword", "sslkey is encrypted, so it needs sslpassword",
	"unable to decrypt key", "cannot decrypt sslkey with sslpassword",
	"sslmode is invalid", "sslmode must be disable, allow, prefer, require, verify-ca or verify-full",
)

// explainParseError returns the cause of the driver's error without the URL, which the driver cannot always redact.
func explainParseError(err error) error {
	e, ok := errors.AsType[*pgconn.ParseConfigError](err)
	if !ok {
		return errURL
	}
	bare := *e
	bare.ConnString = ""
	cause, ok := strings.CutPrefix(bare.Error(), "cannot parse ``: ")
	switch {
	case !ok, strings.HasPrefix(cause, "failed to parse as URL"), strings.HasPrefix(cause, "invalid port"):
		return errURL
	case strings.Contains(cause, "-----BEGIN"): // the error would quote a private key as a file name
		cause = "sslrootcert, sslcert and sslkey must be the names of files, not their contents"
	case strings.HasPrefix(cause, "failed to configure TLS"):
		cause = tlsErrors.Replace(e.Unwrap().Error())
	}
	return errors.New("unusable: " + cause)
}

// maxURLFile is the size limit of a URL file, in bytes. Tokens that serve as passwords take a few KiB.
const maxURLFile = 64 << 10

// ReadURLFile returns the URL in a file, for use with [Options.URLFile]. It does not validate the URL. The error never
// contains the password.
func ReadURLFile(name string) (url string, err error) {
	if strings.Contains(name, "://") {
		return "", errors.New("got a URL instead of the name of a file")
	}
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // read-only file
	content, err := io.ReadAll(io.LimitReader(f, maxURLFile+1))
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(content)
	url = strings.TrimSpace(string(text))
	switch {
	case len(content) > maxURLFile:
		err = fmt.Errorf("the file is larger than %d KiB", maxURLFile>>10)
	case err != nil:
	case url == "":
		err = errors.New("the file is empty")
	case strings.ContainsAny(url, "\r\n"):
		err = errors.New("the file must contain only the URL, on one line")
	default:
		return url, nil
	}
	return "", &fs.PathError{Op: "read", Path: name, Err: err}
}

// Address returns the location in a database URL as host:port/name, without the user and password. Multiple hosts are
// separated by commas.
func Address(text string) (string, error) {
	config, err := parseURL(text)
	if err != nil {
		return "", err
	}
	return address(config), nil
}

func address(config *pgxpool.Config) string {
	return strings.Join(hosts(config), ",") + "/" + config.ConnConfig.Database
}

// SameLocation reports whether two valid URLs may lead to the same tables. They do if they have the same hosts and
// database, unless both set search_path and its values differ.
func SameLocation(a, b string) bool {
	one, errA := parseURL(a)
	other, errB := parseURL(b)
	if errA != nil || errB != nil || address(one) != address(other) {
		return false
	}
	pathA, pathB := searchPath(one), searchPath(other)
	return pathA == "" || pathB == "" || pathA == pathB
}

var searchPathOption = regexp.MustCompile(`search[_-]path=(\S+)`)

// searchPath returns the search_path that a URL sets, directly or in its options, or "".
func searchPath(config *pgxpool.Config) string {
	params := config.ConnConfig.RuntimeParams
	if path, ok := params["search_path"]; ok {
		return path
	}
	if match := searchPathOption.FindStringSubmatch(params["options"]); match != nil {
		return match[1]
	}
	return ""
}

// targets returns the connection attempts of c in order. A host appears twice if it is tried with and without TLS.
func targets(c *pgconn.Config) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
}

func isSocket(t *pgconn.FallbackConfig) bool {
	network, _ := pgconn.NetworkAddress(t.Host, t.Port)
	return network == "unix"
}

// servers returns the first connection attempt for each distinct host and port.
func servers(c *pgconn.Config) (distinct []*pgconn.FallbackConfig) {
	for _, t := range targets(c) {
		if !slices.ContainsFunc(distinct, func(d *pgconn.FallbackConfig) bool { return d.Host == t.Host && d.Port == t.Port }) {
			distinct = append(distinct, t)
		}
	}
	return distinct
}

// hosts returns the distinct host:port pairs of a parsed URL.
func hosts(config *pgxpool.Config) (all []string) {
	for _, s := range servers(&config.ConnConfig.Config) {
		all = append(all, hostPort(s.Host, s.Port))
	}
	return all
}

func hostPort(host string, port uint16) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
