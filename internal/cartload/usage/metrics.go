package usage

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	scrapeTimeout = 5 * time.Second
	maxMetrics    = 16 << 20 // bytes
)

// Remote returns a source that scrapes a node's /metrics. admin is the node's --admin-listen address, as a URL or
// HOST:PORT.
func Remote(admin string, roots *x509.CertPool) (Source, error) {
	address := strings.TrimSuffix(strings.TrimRight(admin, "/"), "/metrics")
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(address)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Host == "" {
		return nil, fmt.Errorf("%q is not an address like http://127.0.0.1:8081", admin)
	}
	client := &http.Client{
		Timeout:   scrapeTimeout,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true},
	}
	return func() (Process, error) {
		p := Process{Name: u.Host + u.Path}
		if err := p.scrape(client, address+"/metrics"); err != nil {
			return p, fmt.Errorf("cannot read metrics at %s, which must be a node's --admin-listen address: %w", p.Name, err)
		}
		return p, nil
	}, nil
}

var (
	sampleSyntax  = regexp.MustCompile(`(?m)^(process_\w+)(?:\{.*\})? ([0-9.e+-]+)`)
	versionSyntax = regexp.MustCompile(`(?m)^cartd_build_info\{.*\bversion="([^"]*)"`)
)

func (p *Process) scrape(client *http.Client, address string) error {
	response, err := client.Get(address)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	text, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, maxMetrics))
	if err != nil {
		return err
	}
	values := make(map[string]float64)
	for _, m := range sampleSyntax.FindAllSubmatch(text, -1) {
		if v, err := strconv.ParseFloat(string(m[2]), 64); err == nil {
			values[string(m[1])] = v
		}
	}
	cpu, ok := values["process_cpu_seconds_total"]
	if !ok {
		return errors.New("process_cpu_seconds_total is missing")
	}
	p.CPUSeconds = cpu
	p.Memory = int64(values["process_resident_memory_bytes"])
	p.started = values["process_start_time_seconds"]
	if m := versionSyntax.FindSubmatch(text); m != nil {
		p.Version = string(m[1])
	}
	return nil
}
