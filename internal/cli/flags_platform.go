package cli

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

const (
	platformEnvFlag = "platform-env"
	platformEnvVar  = envPrefix + "PLATFORM_ENV"
)

// fromPlatform applies the variables PORT and DATABASE_URL, if --platform-env is set. It runs after the CARTD_
// variables have been applied; onCommandLine holds the flags that were set before those.
//
// A command without the flag follows its variable, so that restore or migrate uses the same database as the nodes.
func fromPlatform(flags *pflag.FlagSet, onCommandLine map[string]bool, environ []string) error {
	setting, _ := lookupEnv(environ, platformEnvVar)
	if f := flags.Lookup(platformEnvFlag); f != nil {
		setting = f.Value.String()
	}
	if on, _ := strconv.ParseBool(setting); !on {
		return nil
	}
	followsPort := flags.Lookup(platformEnvFlag) != nil && !onCommandLine[listenFlag]
	if port, ok := lookupEnv(environ, "PORT"); ok && followsPort {
		if err := listenOnPort(flags, port); err != nil {
			return err
		}
	}
	url, ok := lookupEnv(environ, "DATABASE_URL")
	switch {
	case !ok, flags.Lookup(databaseURLFlag) == nil, onCommandLine[dataDirFlag]:
		return nil
	case flags.Changed(databaseURLFlag), flags.Changed(databaseURLFlag + "-file"):
		return nil
	case url == "":
		return errors.New("DATABASE_URL is empty; set it to a PostgreSQL database, or remove it to store carts in --data-dir")
	}
	return flags.Set(databaseURLFlag, url)
}

// listenOnPort sets the port of --listen. It replaces that of CARTD_LISTEN, which the image sets, but keeps its host.
// Without that variable the host is empty, because a platform's router connects from outside.
func listenOnPort(flags *pflag.FlagSet, port string) error {
	if _, err := strconv.ParseUint(port, 10, 16); err != nil {
		return fmt.Errorf("PORT is %q; it must be a port number, such as 8080", port)
	}
	host := ""
	if f := flags.Lookup(listenFlag); f.Changed {
		var err error
		host, _, err = net.SplitHostPort(f.Value.String())
		if err != nil {
			return fmt.Errorf("--%s is %q; it must be an address such as 127.0.0.1:8080", listenFlag, f.Value)
		}
	}
	return flags.Set(listenFlag, net.JoinHostPort(host, port))
}

func hasEnv(environ []string, name string) bool {
	_, ok := lookupEnv(environ, name)
	return ok
}

// lookupEnv returns the value of the last entry for name in environ.
func lookupEnv(environ []string, name string) (value string, ok bool) {
	for _, entry := range slices.Backward(environ) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value, true
		}
	}
	return "", false
}
