package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"cartd/internal/base/loopback"
	"cartd/internal/keyfile"
)

// secretConfig holds the two flags of a secret: --NAME-file names a file, and --NAME holds what that file would.
type secretConfig struct {
	fileFlag string
	file     string
	value    secretValue
}

// secretValue is a flag value that is never printed.
type secretValue struct {
	text  string
	given bool
}

func (v *secretValue) Type() string   { return "string" }
func (v *secretValue) String() string { return "" }

func (v *secretValue) Set(text string) error {
	*v = secretValue{text: text, given: true}
	return nil
}

// flags declares fileFlag, which must end in -file, and its twin without that suffix.
func (c *secretConfig) flags(f *pflag.FlagSet, fileFlag, usage string) {
	c.fileFlag = fileFlag
	f.StringVar(&c.file, fileFlag, "", usage)
	f.Var(&c.value, c.valueFlag(), "the contents of --"+fileFlag+"; set it as a variable, because flags are visible in the process list")
}

func (c *secretConfig) valueFlag() string { return strings.TrimSuffix(c.fileFlag, "-file") }

// secretTwin returns the other flag of the secret that f sets, or "" if there is none. That flag on the command line
// overrides the variable of f. The cluster key is exempt, because released versions reject that combination.
func secretTwin(flags *pflag.FlagSet, f *pflag.Flag) string {
	name, isFile := strings.CutSuffix(f.Name, "-file")
	value := flags.Lookup(name)
	if value == nil {
		return ""
	}
	switch _, isSecret := value.Value.(*secretValue); {
	case !isSecret || name+"-file" == keyFileFlag:
		return ""
	case isFile:
		return name
	}
	return name + "-file"
}

// given reports whether either flag is set. An empty value counts, because it usually means that a platform's secret
// is missing.
func (c *secretConfig) given() bool { return c.file != "" || c.value.given }

// readSecret parses the secret of c with parse, and returns the zero value if neither flag is set. It appends advice,
// which says how to create the secret, to errors about a missing or invalid one. No error contains the secret.
func readSecret[T any](c *secretConfig, parse func(keyfile.Source) (T, error), advice string) (secret T, err error) {
	switch {
	case !c.given():
		return secret, nil
	case c.file != "" && c.value.given:
		return secret, fmt.Errorf("--%s and --%s contradict each other; set only one of them", c.valueFlag(), c.fileFlag)
	case c.value.given:
		secret, err = parse(keyfile.FromText("--"+c.valueFlag(), c.value.text))
		if err == nil && strings.TrimSpace(c.value.text) == "" {
			err = fmt.Errorf("--%s is empty", c.valueFlag())
		}
		c.value.text = ""
	default:
		secret, err = parse(keyfile.FromFile(c.file))
		if err != nil {
			err = fmt.Errorf("--%s: %w", c.fileFlag, err)
		}
	}
	mayAdvise := advice != "" && !errors.Is(err, fs.ErrPermission) // an unreadable secret must not be replaced
	switch {
	case errors.Is(err, keyfile.ErrSecretAsName):
		return secret, fmt.Errorf("%w; put it in a file, or pass it in the variable of --%s", err, c.valueFlag())
	case err != nil && mayAdvise:
		return secret, fmt.Errorf("%w; %s", err, advice)
	}
	return secret, err
}

// byteSize is a flag value for a number of bytes, with an optional binary unit such as MiB.
type byteSize int64

// Set parses a size such as 1073741824, 1GiB or 1.5GiB.
func (b *byteSize) Set(text string) error {
	for _, unit := range sizeUnits {
		number, ok := strings.CutSuffix(text, unit.suffix)
		if !ok {
			continue
		}
		n, err := strconv.ParseFloat(number, 64)
		bytes := n * float64(unit.size)
		inRange := bytes >= 0 && bytes < math.MaxInt64
		if err == nil && inRange {
			*b = byteSize(bytes)
			return nil
		}
		break
	}
	return errors.New("must be a number of bytes, optionally followed by KiB, MiB, GiB or TiB")
}

func (b byteSize) String() string {
	for _, unit := range sizeUnits {
		if n := int64(b); n > 0 && n%unit.size == 0 {
			return strconv.FormatInt(n/unit.size, 10) + unit.suffix
		}
	}
	return "0B"
}

// Type returns the placeholder that --help shows for the flag's value.
func (b *byteSize) Type() string { return "size" }

var sizeUnits = []struct {
	suffix string
	size   int64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}, {"", 1}}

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
