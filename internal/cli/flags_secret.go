package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/pflag"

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
