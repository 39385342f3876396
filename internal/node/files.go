package node

import (
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
)

// watchAPIKeys has the node follow the file of API keys, where there is one.
func (n *Node) watchAPIKeys() {
	c := &n.config
	n.apiKeys.Store(c.APIKeys)
	if c.APIKeys != nil {
		n.files[status.APIKeysFile] = reload.APIKeys(c.APIKeysFile, &n.apiKeys, n.log)
	}
}

// watchCatalogue reads what is sold and has the node follow its file, where there is one.
func (n *Node) watchCatalog() error {
	c := n.config.Catalog
	if c.File == "" {
		return nil
	}
	w, err := reload.Catalog(c, &n.catalog, n.log)
	if err != nil {
		return ConfigError{err}
	}
	n.files[c.Flag()] = w
	return nil
}

// Reload looks at the files of the node at once, as it does by itself every second and at SIGHUP. They have to be regular files.
func (n *Node) Reload() {
	for _, w := range n.files {
		w.Reload()
	}
}
