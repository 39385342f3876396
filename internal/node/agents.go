package node

import (
	"net"
	"strconv"

	"cartd/api/ucp"
	"cartd/cart/rules"
)

// Agents configures the service for shopping agents. It is off if Currencies is empty.
type Agents struct {
	URL        string // the nodes' public address; if empty, that of the listener, for the sample shop
	CartURL    string // the shop's page, with [ucp.CodePlaceholder]; if empty, the node's page of the custom elements
	Currencies []string
	Catalog    bool             // publish the products file
	Products   *rules.Catalogue // published instead of a products file; for the sample shop
}

// newAgents returns the service for shopping agents, or nil if it is off. It must follow startQuotes.
func (n *Node) newAgents() *ucp.Service {
	c := n.config.Agents
	if len(c.Currencies) == 0 {
		return nil
	}
	o := ucp.Options{Carts: n.service, Quotes: n.pricing.quotes, URL: c.URL, CartURL: c.CartURL, Currencies: c.Currencies}
	if o.URL == "" {
		o.URL = n.localURL()
	}
	if o.CartURL == "" {
		o.CartURL = o.URL + "/elements#cartd=" + ucp.CodePlaceholder
	}
	switch {
	case c.Products != nil:
		o.Catalog = func() *rules.Catalogue { return c.Products }
	case c.Catalog:
		o.Catalog = n.catalog.Load
	}
	return ucp.New(o)
}

// localURL returns the address at which a program on this machine reaches the public listener.
func (n *Node) localURL() string {
	host := n.publicAddr.String()
	if at, ok := n.publicAddr.(*net.TCPAddr); ok && at.IP.IsUnspecified() {
		host = "localhost:" + strconv.Itoa(at.Port)
	}
	if n.config.Public.Certificate != nil {
		return "https://" + host
	}
	return "http://" + host
}
