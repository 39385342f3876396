package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"cartd/api"
)

// observeConfig holds the flags for request logging and tracing.
type observeConfig struct {
	logRequests  string
	otlpEndpoint string
}

// requestLogModes maps the values of --log-requests to the API's logging modes.
var requestLogModes = map[string]api.Logged{"none": api.LogNothing, "errors": api.LogFailures, "all": api.LogAll}

func (c *observeConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.logRequests, "log-requests", "errors", "which requests to log: none, errors (status 5xx, or slower than a second) or all")
	f.StringVar(&c.otlpEndpoint, "otlp-endpoint", "",
		"send traces to this OpenTelemetry collector, such as http://127.0.0.1:4318 (default: no tracing)")
}

func (c *observeConfig) check() error {
	if _, ok := requestLogModes[c.logRequests]; !ok {
		return fmt.Errorf("--log-requests is %q; it must be none, errors or all", c.logRequests)
	}
	if c.otlpEndpoint == "" {
		return nil
	}
	u, ok := parseHTTPURL(c.otlpEndpoint)
	valid := ok && u.Host != "" && u.RawQuery == "" && u.Fragment == ""
	if !valid {
		return errors.New("--otlp-endpoint must be a collector's URL such as http://127.0.0.1:4318; " +
			"put credentials in OTEL_EXPORTER_OTLP_HEADERS")
	}
	return nil
}
