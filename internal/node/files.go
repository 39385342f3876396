package node

import (
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
)

// watchAPIKeys installs the configured API keys and, if they have a file, registers it for reloading.
func (n *Node) watchAPIKeys() {
	c := &n.config
	n.apiKeys.Store(c.APIKeys)
	if c.APIKeysFile != "" {
		n.files[status.APIKeysFile] = reload.APIKeys(c.APIKeysFile, &n.apiKeys, n.log)
	}
}

// watchWebhookSecrets installs the configured webhook secrets and, if they have a file, registers it for reloading.
func (n *Node) watchWebhookSecrets() {
	c := n.config.Checkout
	n.secrets.Store(&c.WebhookSecrets)
	if c.WebhookSecretFile != "" {
		n.files[status.WebhookSecretFile] = reload.WebhookSecrets(c.WebhookSecretFile, &n.secrets, n.log)
	}
}

// watchCatalog loads the products file, if one is configured, and registers it for reloading.
func (n *Node) watchCatalog() error {
	c := n.config.Catalog
	if c.File == "" {
		return nil
	}
	c.KeepLimits = n.config.KeepPrices
	w, err := n.loadCatalog(c)
	if err != nil {
		return ConfigError{err}
	}
	n.files[c.Flag()] = w
	return nil
}

func (n *Node) loadCatalog(c reload.CatalogSource) (*reload.Watch, error) {
	if n.config.ProductsFallback {
		if n.config.usesDataDir() {
			return reload.CatalogWithFallback(c, n.config.DataDir, &n.catalog, n.log)
		}
		n.log.Warn("--products-fallback has no effect, because the node has no directory for its copy; " + adviseDataDir)
	}
	return reload.Catalog(c, &n.catalog, n.log)
}

// saveCatalogCopy saves the copy for --products-fallback. It must follow openStore, which creates and locks the data directory.
func (n *Node) saveCatalogCopy() {
	if w := n.files[n.config.Catalog.Flag()]; w != nil {
		w.SaveCopy()
	}
}

// Reload checks all of the node's reloadable files immediately. The node also does this itself, every second and on
// SIGHUP. The files must be regular files.
func (n *Node) Reload() {
	for _, w := range n.files {
		w.Reload()
	}
}
