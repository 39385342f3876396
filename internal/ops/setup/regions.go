package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartd/internal/catalog"
)

const (
	regionSetting    = "CARTD_REGION"
	databaseSetting  = "CARTD_DATABASE_URL"
	joinSetting      = "CARTD_JOIN"
	wanListenSetting = "CARTD_WAN_LISTEN"
	joinWANSetting   = "CARTD_JOIN_WAN"
	proxySetting     = "CARTD_TRUSTED_PROXY"

	inFile = "_FILE" // the suffix of a setting that names a file with the URL
)

// maxSettingsBytes is far more than an environment can hold.
const maxSettingsBytes = 1 << 20

// otherRegion is an existing region of the shop to which a plan adds one.
type otherRegion struct {
	dir      string
	settings settingsText
	name     string
	nodes    []string // as in Plan.Nodes
	ledger   ledger   // the one that it shares with the new region
}

func (r *otherRegion) updatedFile() string { return "region-" + r.name + ".env" }

// otherRegions reads the regions of p.AddTo, and checks that the new one fits them.
func (p Plan) otherRegions() ([]*otherRegion, error) {
	var others []*otherRegion
	nodes := slices.Clone(p.Nodes)
	for _, dir := range p.AddTo {
		r, err := p.readRegion(dir)
		if err == nil {
			err = p.checkFit(r, others)
		}
		if err != nil {
			return nil, fmt.Errorf("--add-to %s: %w", dir, err)
		}

		others = append(others, r)
		nodes = append(nodes, r.nodes...)
	}

	if p.InPlace {
		return others, CheckRehearsalNodes(nodes)
	}
	return others, nil
}

func (p Plan) readRegion(dir string) (*otherRegion, error) {
	text, err := readUpTo(filepath.Join(dir, settingsFile), maxSettingsBytes)
	if err != nil {
		return nil, fmt.Errorf("%w; name a copy of a node's %s, or the directory %s that cartd init wrote", err, installedDir, sharedDir)
	}

	r := &otherRegion{dir: dir, settings: settingsText(strings.TrimPrefix(text, "\uFEFF"))}
	r.name = r.settings.value(regionSetting)
	seeds := r.settings.list(joinSetting)
	if r.name == "" || strings.ContainsAny(r.name, `/\`) || len(seeds) == 0 {
		return nil, fmt.Errorf("%s describes no region, because it lacks a valid %s or %s; make it a cluster first, as docs/cluster.md describes",
			settingsFile, regionSetting, joinSetting)
	}

	for _, seed := range seeds {
		node, err := p.nodeOf(seed)
		if err != nil {
			return nil, err
		}
		r.nodes = append(r.nodes, node)
	}

	r.ledger, err = p.ledgerOf(r)
	return r, err
}

// nodeOf returns the node that has the given gossip address, in the form of Plan.Nodes.
func (p Plan) nodeOf(seed string) (string, error) {
	host, port, err := net.SplitHostPort(seed)
	if err != nil {
		return "", fmt.Errorf("%s has %q; it must list addresses such as 10.0.0.7:7946", joinSetting, seed)
	}

	address, err := netip.ParseAddrPort(seed)
	rehearses := err == nil && address.Addr().IsLoopback() && port != defaultPorts[gossipListener]
	switch {
	case rehearses != p.InPlace:
		return "", errors.New("either all regions are a rehearsal on this machine, with --in-place, or none is")
	case rehearses:
		return netip.AddrPortFrom(address.Addr(), address.Port()-uint16(gossipListener)).String(), nil
	}
	return host, nil
}

// checkFit returns an error if r cannot form a shop with the new region and the others. No error has a URL, which may have a password.
func (p Plan) checkFit(r *otherRegion, others []*otherRegion) error {
	named := func(other *otherRegion) bool { return other.name == r.name }
	isNew := func(node string) bool { return slices.Contains(p.Nodes, node) }
	database := settingsText(databaseSetting + "=" + quote(p.DatabaseURL)).value(databaseSetting)

	switch {
	case r.name == p.Region:
		return fmt.Errorf("that region is named %s too; give the new one another --region", r.name)
	case slices.ContainsFunc(others, named):
		return fmt.Errorf("the region %s is named twice", r.name)
	case database == r.settings.value(databaseSetting):
		return fmt.Errorf("the new region has the database of %s; set %s to a database of its own", r.name, databaseSetting)
	case slices.ContainsFunc(r.nodes, isNew):
		return fmt.Errorf("--nodes has a node of %s; list only those of the new region", r.name)
	case len(others) > 0 && r.ledger.value() != others[0].ledger.value():
		return fmt.Errorf("the ledger's URL differs from that of %s; give all regions the same %s first", others[0].name, ledgerSetting)
	}
	return nil
}

// wanAddresses returns the addresses at which other regions reach nodes that have the given settings.
func (p Plan) wanAddresses(nodes []string, settings settingsText) (all []string) {
	_, port, _ := net.SplitHostPort(settings.value(wanListenSetting))
	for _, node := range nodes {
		address := p.address(node, wanListener)
		if port != "" && !p.InPlace {
			address = net.JoinHostPort(node, port)
		}
		all = append(all, address)
	}
	return all
}

// joining returns settings that share the ledger of first, and join the given addresses of other regions.
func (p Plan) joining(settings settingsText, first *otherRegion, addresses []string) settingsText {
	if !p.InPlace { // each node of a rehearsal has its own port
		listen := cmp.Or(settings.raw(wanListenSetting), ":"+defaultPorts[wanListener])
		settings = settings.with(wanListenSetting, listen, "The port for other regions.")
	}

	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
	settings = settings.with(joinWANSetting, quote(strings.Join(addresses, ",")), "Nodes of the other regions.")

	return first.ledger.applyTo(settings)
}

// addedRegionFiles returns the settings and keys of the new region, and the updated settings of the others.
func (p Plan) addedRegionFiles(others []*otherRegion) ([]file, error) {
	first := others[0]
	files, err := p.copiesOf(first)
	if err != nil {
		return nil, fmt.Errorf("--add-to %s: %w", first.dir, err)
	}

	var existing []string
	added := p.wanAddresses(p.Nodes, first.settings)
	for _, r := range others {
		known := r.settings.list(joinWANSetting)
		existing = slices.Concat(existing, known, p.wanAddresses(r.nodes, r.settings))

		updated := p.joining(r.settings, first, slices.Concat(known, added))
		files = append(files, file{r.updatedFile(), string(updated), "the new " + settingsFile + " of " + r.name})
	}

	settings := p.joining(first.settings, first, existing)
	settings = settings.with(regionSetting, p.Region, "The region.")
	settings = settings.with(joinSetting, quote(p.addresses(gossipListener)), "Nodes of this region.")
	settings = settings.without(databaseSetting+inFile).with(databaseSetting, quote(p.DatabaseURL), "The database of this region's carts.")
	if p.Shop != nil {
		settings = settings.with(proxySetting, quote(strings.Join(p.Shop.Proxies, ",")), "The proxy that reports each shopper's address.")
	}
	return append(files, file{filepath.Join(sharedDir, settingsFile), string(settings), "settings"}), nil
}

// copiesOf returns the keys, products and certificates that a region's settings name. A rehearsal's regions read the same files instead.
func (p Plan) copiesOf(r *otherRegion) (files []file, _ error) {
	names := slices.Compact(slices.Sorted(slices.Values(r.settings.installedFiles())))
	for _, name := range names {
		if !filepath.IsLocal(name) {
			continue
		}

		text, err := readUpTo(filepath.Join(r.dir, name), catalog.MaxBytes)
		if err != nil {
			return nil, fmt.Errorf("%w; %s names this file, so copy it there", err, settingsFile)
		}
		files = append(files, file{filepath.Join(sharedDir, name), text, "copied from " + r.dir})
	}
	return files, nil
}

func readUpTo(name string, limit int64) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // it was only read

	text, err := io.ReadAll(io.LimitReader(f, limit+1))
	if int64(len(text)) > limit {
		return "", fmt.Errorf("%s is larger than %d MiB", name, limit>>20)
	}
	return string(text), err
}

// addedRegionSteps returns the commands that update the other regions, and then start the new one.
func (p Plan) addedRegionSteps(others []*otherRegion) string {
	var b strings.Builder
	if others[0].ledger.isAbsent() {
		b.WriteString(withoutLedgerNote)
	}

	for _, r := range others {
		updated := quote(filepath.Join(p.Dir, r.updatedFile()))
		fmt.Fprintf(&b, "\nFirst give %s its new settings. If it is running, restart its nodes one at a time:\n", r.name)
		if p.InPlace {
			fmt.Fprintf(&b, "  cp %s %s\n", updated, quote(filepath.Join(r.dir, settingsFile)))
			continue
		}

		for _, node := range r.nodes {
			target := "root@" + net.JoinHostPort(node, installedDir+"/"+settingsFile)
			fmt.Fprintf(&b, "  rsync --backup --chown=root:cartd --chmod=640 --perms %s %s\n", updated, quote(target))
		}
	}

	b.WriteString("\n" + p.startSteps())
	if p.Shop != nil {
		b.WriteString(p.proxySteps())
	}
	return b.String()
}
