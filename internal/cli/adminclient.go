package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/internal/base/httppool"
	"cartd/internal/ops/status"
)

const (
	adminTimeout     = 3 * time.Second // per request to an admin listener
	maxAdminResponse = 16 << 20        // bytes
	statusPath       = "/debug/cluster"
)

// fetchStatuses queries all configured nodes concurrently. It returns one reading per address, in the same order.
func (c *adminConfig) fetchStatuses(ctx context.Context) []status.Reading {
	readings := make([]status.Reading, len(c.addresses))
	var all sync.WaitGroup
	for i, address := range c.addresses {
		all.Go(func() {
			r := status.Reading{Address: address}
			r.Status, r.Raw, r.Err = fetchDocument(ctx, address, statusPath)
			if r.Err != nil {
				r.Err = fmt.Errorf("%s: %w", address, r.Err)
			}
			readings[i] = r
		})
	}
	all.Wait()
	return readings
}

// fetchDocument reads a status from the admin listener at address. It also returns the raw response, which keeps any
// fields that this release does not know.
func fetchDocument(ctx context.Context, address, path string) (doc *status.Document, raw []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	code, raw, err := callAdmin(ctx, http.MethodGet, address, path)
	switch {
	case err != nil:
		return nil, nil, err
	case code == http.StatusBadGateway && path != statusPath: // the node could not reach its peer
		return nil, nil, errors.New(printable(strings.TrimSpace(string(raw[:min(len(raw), 500)]))))
	case code != http.StatusOK && path != statusPath:
		return nil, nil, errors.New("no status was relayed, as happens while a node starts or stops; retry, or list its admin address in --admin")
	case code != http.StatusOK:
		return nil, nil, fmt.Errorf("unexpected response %d %s; is this a node's --admin-listen address?", code, http.StatusText(code))
	}
	doc = new(status.Document)
	if err := json.Unmarshal(raw, doc); err != nil {
		return nil, nil, fmt.Errorf("the response is not a cartd status: %w", err)
	}
	return doc, raw, nil
}

var adminHTTPClient = &http.Client{Transport: httppool.Default()}

// callAdmin sends a request to the admin listener at address, and returns the response's status code and body.
func callAdmin(ctx context.Context, method, address, path string) (code int, body []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, nil)
	if err != nil {
		return 0, nil, err
	}
	response, err := adminHTTPClient.Do(request)
	if err != nil {
		if e := new(url.Error); errors.As(err, &e) {
			err = e.Err // drop the URL; callers add the address
		}
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, maxAdminResponse))
	return response.StatusCode, body, err
}

// errOtherMachine means that a node has rejected a command because it came from another machine.
var errOtherMachine = errors.New("a node accepts this command only from its own machine")

// sendCommand is like callAdmin, for a request that changes a node. It may return errOtherMachine.
func sendCommand(ctx context.Context, method, address, path string) (code int, body []byte, err error) {
	code, body, err = callAdmin(ctx, method, address, path)
	if code == http.StatusForbidden {
		return 0, nil, errOtherMachine
	}
	return code, body, err
}

// otherMachines lists the admin addresses that have responded with errOtherMachine.
type otherMachines []string

// advice returns an error that says where to run the command, or nil if the list is empty.
func (m otherMachines) advice() error {
	if len(m) == 0 {
		return nil
	}
	return fmt.Errorf("%w; run it on the machine or in the container of %s", errOtherMachine, strings.Join(m, " or "))
}

// qualify adds to err, which describes the responses of the other nodes, that those in m were not asked.
func (m otherMachines) qualify(err error) error {
	if len(m) == 0 {
		return err
	}
	return fmt.Errorf("%w\nsome nodes could not be asked: %w", err, m.advice())
}

const adminFlag = "admin"

// adminConfig holds the flags of commands that query the nodes' admin listeners.
type adminConfig struct {
	addresses []string // host:port of each admin listener
	json      bool     // print the raw responses
}

func (c *adminConfig) addressFlag(f *pflag.FlagSet) {
	f.StringSliceVar(&c.addresses, adminFlag, []string{"127.0.0.1:8081"},
		"--admin-listen addresses of the nodes to query, host:port; may be repeated; follows CARTD_ADMIN_LISTEN if not set")
}

// followAdminListen makes CARTD_ADMIN_LISTEN the default of --admin, so that a command with a node's settings queries
// that node. It leaves an --admin without a default alone, because that flag is optional.
func followAdminListen(flags *pflag.FlagSet, environ []string) error {
	listen, _ := lookupEnv(environ, envPrefix+"ADMIN_LISTEN")
	host, port, err := net.SplitHostPort(listen)
	f := flags.Lookup(adminFlag)
	usesDefault := f != nil && !f.Changed && f.DefValue != "[]"
	hasPort := err == nil && port != "0"
	if !usesDefault || !hasPort {
		return nil
	}
	if !isHost(host) { // all addresses
		host = "127.0.0.1"
	}
	return flags.Set(adminFlag, net.JoinHostPort(host, port))
}

func (c *adminConfig) flags(f *pflag.FlagSet) {
	c.addressFlag(f)
	f.BoolVar(&c.json, "json", false, "print each node's /debug/cluster response")
}

// load fills in unset flags from the environment and validates the result. All its errors are usage errors.
func (c *adminConfig) load(cmd *cobra.Command, environ []string) error {
	if err := fromEnvironment(cmd, environ); err != nil {
		return usageError{err}
	}
	if err := c.check(); err != nil {
		return usageError{err}
	}
	return nil
}

func (c *adminConfig) check() error {
	if len(c.addresses) == 0 {
		return errors.New("--admin must not be empty")
	}
	for _, address := range c.addresses {
		if !isAddress(address) {
			return fmt.Errorf("--admin is %q; it must be a node's --admin-listen address, such as 127.0.0.1:8081", address)
		}
	}
	asked := make(map[string]bool)
	c.addresses = slices.DeleteFunc(c.addresses, func(address string) bool {
		again := asked[address]
		asked[address] = true
		return again
	})
	return nil
}

// withPeers returns readings, followed by one for each other node that the responding nodes know in their regions.
func withPeers(ctx context.Context, readings []status.Reading) []status.Reading {
	answers := status.Answers(readings)
	known := make(map[string]bool) // by gossip address
	for _, r := range answers {
		if r.Status.Node != nil {
			known[status.ShortName(r.Status.Node.Name)] = true
		}
	}
	var found []*status.Reading
	add := func(name string) *status.Reading {
		address := status.ShortName(name)
		if known[address] {
			return nil
		}
		known[address] = true
		found = append(found, &status.Reading{Address: address})
		return found[len(found)-1]
	}
	var fetches sync.WaitGroup
	for _, via := range answers {
		for _, m := range linkedFirst(via.Status) {
			if r := add(m.Name); r != nil {
				fetches.Go(func() { r.Status, r.Raw, r.Err = fetchPeerStatus(ctx, via.Address, m) })
			}
		}
	}
	for _, via := range answers {
		for _, l := range via.Status.Links {
			if l.Up || l.Draining {
				continue
			}
			if r := add(l.Peer); r != nil {
				r.Err = fmt.Errorf("%s: the node was lost", r.Address)
			}
		}
	}
	fetches.Wait()

	for _, peer := range slices.Clone(found) {
		if peer.Err != nil {
			continue
		}
		for _, m := range linkedNonMembers(peer.Status) {
			if r := add(m.Name); r != nil {
				r.Err = fmt.Errorf("%s: cannot be reached from here, but has a link to %s", r.Address, peer.Address)
			}
		}
	}

	slices.SortFunc(found, func(a, b *status.Reading) int { return cmp.Compare(a.Address, b.Address) })
	for _, r := range found {
		readings = append(readings, *r)
	}
	return readings
}

// linkedFirst returns the peers that a node knows, starting with those that it has a link to. After a quick restart,
// an address has two members for a few seconds, and only the linked one is alive.
func linkedFirst(doc *status.Document) []status.Member {
	var linked, others []status.Member
	for _, m := range doc.Members {
		if slices.ContainsFunc(doc.Links, func(l status.Link) bool { return l.Up && l.StartID == m.StartID }) {
			linked = append(linked, m)
		} else {
			others = append(others, m)
		}
	}
	return slices.Concat(linked, linkedNonMembers(doc), others)
}

// linkedNonMembers returns the peers that gossip has dropped, but that keep serving over a link, as after a change of their
// address.
func linkedNonMembers(doc *status.Document) (peers []status.Member) {
	for _, l := range doc.Links {
		serves := l.Up && !l.Draining
		isMember := slices.ContainsFunc(doc.Members, func(m status.Member) bool { return m.StartID == l.StartID })
		if serves && !isMember {
			peers = append(peers, status.Member{Name: l.Peer, StartID: l.StartID, GossipAddress: status.ShortName(l.Peer)})
		}
	}
	return peers
}

// fetchPeerStatus reads the status of m through the admin listener at via.
func fetchPeerStatus(ctx context.Context, via string, m status.Member) (*status.Document, []byte, error) {
	doc, raw, err := fetchDocument(ctx, via, statusPath+"/"+m.StartID)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", status.ShortName(m.Name), err)
	}
	return doc, raw, nil
}
