// Package setup implements cartd init. It generates the secrets and settings of a new node or region, and writes them
// to a directory without replacing any file.
package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartd/api"
	"cartd/gossip"
	"cartd/internal/base/fileutil"
	"cartd/internal/keyfile"
)

// Names within the directory.
const (
	sharedDir    = "etc" // the files that every node needs
	settingsFile = "cartd.env"
	nodeFile     = "node.env" // in a directory that is named after the node
	productsFile = "products.csv"
	backEndFile  = "backend.env"
	adminKeyFile = "admin.key"

	apiKeysFile       = "api.keys"
	customerKeyFile   = "customer.key"
	webhookSecretFile = "webhook.secret"
	clusterKeysFile   = "cluster.keys"
	jwtSecretFile     = "jwt.secret"
)

// installedDir is where the packages expect their settings.
const installedDir = "/etc/cartd"

// Plan describes a deployment. The caller must validate the values.
type Plan struct {
	Dir         string   // where to write
	InPlace     bool     // the settings name the files in Dir, which must be absolute, instead of in installedDir
	Nodes       []string // hosts of a region's nodes, or with InPlace their APIs' addresses; empty for a standalone node
	Region      string
	DatabaseURL string // may contain a password; never print it
	SecretsFrom string // directory with the secrets of existing nodes; if empty, all secrets are new
	Shop        *Shop  // nil leaves the shop's settings as comments, and writes no proxy files

	// AddTo has the directories with the settings and keys of the shop's other regions. The new region then takes the settings of the
	// first, and Shop describes only its proxy.
	AddTo []string
	// NoCheckout leaves the regions of AddTo, and the new one, without a ledger.
	NoCheckout bool
}

// file is a file to write. Its name is relative to Plan.Dir.
type file struct{ name, text, purpose string }

// Write creates the files, which only their owner can read, and returns a description of them and of the next steps.
// If one of them exists or cannot be written, it leaves no new file behind.
func (p Plan) Write() (report string, err error) {
	others, err := p.otherRegions()
	if err != nil {
		return "", err
	}
	files, err := p.sharedFiles(others)
	if err != nil {
		return "", err
	}

	for _, node := range p.Nodes {
		files = append(files, file{filepath.Join(nodeDir(node), nodeFile), p.nodeSettings(node), "settings of this node alone"})
	}
	files = append(files, p.proxyFiles()...)

	var written []string
	for _, f := range files {
		name := filepath.Join(p.Dir, f.name)
		if err := create(name, f.text); err != nil {
			switch {
			case errors.Is(err, fs.ErrExist) && len(others) > 0:
				err = fmt.Errorf("%s already exists, so nothing was written; name another directory for the new region", name)
			case errors.Is(err, fs.ErrExist):
				err = fmt.Errorf("%s already exists, so nothing was written; for the same shop, name another directory and keep the secrets with --secrets-from %s",
					name, quote(filepath.Join(p.Dir, sharedDir)))
			}
			for _, name := range written {
				err = errors.Join(err, os.Remove(name))
			}
			return "", err
		}
		written = append(written, name)
	}
	return p.report(files, others), nil
}

// sharedFiles returns the files that do not belong to one node or proxy.
func (p Plan) sharedFiles(others []*otherRegion) ([]file, error) {
	if len(others) > 0 {
		return p.addedRegionFiles(others)
	}

	files, err := p.secrets()
	if err != nil {
		return nil, err
	}
	return append(files, file{filepath.Join(sharedDir, settingsFile), p.settings(), "settings"}), nil
}

// JoinsCluster reports whether the plan's nodes get the cluster key of existing nodes.
func (p Plan) JoinsCluster() bool {
	_, err := p.existing(clusterKeysFile, checkWith(keyfile.Source.Keyring))
	return err == nil && len(p.Nodes) > 0
}

// nodeDir returns the directory of a node's own settings. It has no colon, which rsync would take for a host's name.
func nodeDir(node string) string { return strings.ReplaceAll(node, ":", "_") }

// create durably writes a new file.
func create(name, text string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	if err = errors.Join(err, f.Sync(), f.Close(), fileutil.SyncDir(filepath.Dir(name))); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

// secrets returns the nodes' key files and, for new keys, the files with the clients' side of them.
func (p Plan) secrets() ([]file, error) {
	storefront, admin := api.NewKey(), api.NewKey()
	secret := "whsec_" + gossip.GenerateKey().Text()
	type secretFile struct {
		file
		check   func(keyfile.Source) error
		backEnd string // what the shop's back end needs if the secret is new
	}
	all := []secretFile{
		{
			file{customerKeyFile, gossip.GenerateKey().Text() + "\n", "customer key: keep a copy, and never change it"},
			checkWith(keyfile.Source.CustomerKey), "",
		},
		{
			file{
				apiKeysFile, api.KeyLine(storefront, api.Storefront, "backend") + "\n" + api.KeyLine(admin, api.Admin, "staff") + "\n",
				"hashes of the API keys",
			},
			checkWith(keyfile.Source.APIKeys), "CARTD_API_KEY=" + storefront + "\n",
		},
		{
			file{webhookSecretFile, secret + "\n", "signs webhooks and requests to the shop"},
			checkWith(keyfile.Source.WebhookSecrets), "CARTD_WEBHOOK_SECRET=" + secret + "\n",
		},
	}
	if len(p.Nodes) > 0 {
		all = append(all, secretFile{
			file{clusterKeysFile, gossip.GenerateKey().Text() + "\n", "cluster key"}, checkWith(keyfile.Source.Keyring), "",
		})
	}
	if p.Shop != nil && p.Shop.Login {
		jwtSecret := gossip.GenerateKey().Text()
		all = append(all, secretFile{
			file{jwtSecretFile, jwtSecret + "\n", "verifies the tokens of the shop's login"},
			checkWith(keyfile.Source.SecretKey), "CARTD_JWT_SECRET=" + jwtSecret + "\n",
		})
	}
	var files, clients []file
	backEnd := ""
	for _, s := range all {
		switch text, err := p.existing(s.name, s.check); {
		case err == nil:
			s.text, s.purpose = text, "copied from "+p.SecretsFrom
		case !errors.Is(err, fs.ErrNotExist):
			return nil, fmt.Errorf("--secrets-from: %w", err)
		case s.name == customerKeyFile && p.SecretsFrom != "": // a new one would lock out all customers
			return nil, fmt.Errorf("--secrets-from: %w; copy the shop's customer key there", err)
		case s.name == apiKeysFile:
			clients = append(clients, file{adminKeyFile, admin + "\n", "API key for administrators, and for --api-key-file of cartd carts"})
			fallthrough
		default:
			backEnd += s.backEnd
		}
		files = append(files, file{filepath.Join(sharedDir, s.name), s.text, s.purpose})
	}
	if p.Shop != nil {
		backEnd += p.backEndSettings()
	}
	if backEnd != "" {
		clients = append(clients, file{backEndFile, "# Secrets for the shop's back end.\n" + backEnd, "secrets for the shop's back end"})
	}
	return slices.Concat(clients, files), nil
}

func checkWith[T any](read func(keyfile.Source) (T, error)) func(keyfile.Source) error {
	return func(s keyfile.Source) error {
		_, err := read(s)
		return err
	}
}

// existing returns the named key file of p.SecretsFrom, after validating it with check.
func (p Plan) existing(name string, check func(keyfile.Source) error) (string, error) {
	if p.SecretsFrom == "" {
		return "", fs.ErrNotExist
	}
	name = filepath.Join(p.SecretsFrom, name)
	if err := check(keyfile.FromFile(name)); err != nil { // also bounds the size
		return "", err
	}
	text, err := os.ReadFile(name)
	return string(text), err
}
