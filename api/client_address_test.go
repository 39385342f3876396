package api

import (
	"net/http"
	"strings"
	"testing"

	"cartd/cart"
)

// The owner logs the address that the forwarding node has determined, and a client cannot supply another.
func TestClientAddrOfForwardedRequest(t *testing.T) {
	ownerLog, ownerLogging := logging(LogAll)
	owner := open(t, ownerLogging, func(o *Options, _ *cart.Options) { o.Relayed = func(*http.Request) bool { return false } })
	c := owner.create(`{"currency":"EUR"}`)
	entryLog, entryLogging := logging(LogAll)
	entry := open(t, entryLogging, func(o *Options, _ *cart.Options) {
		o.Forwarder, o.Guard = owners{&handlerOwner{Handler: owner.handler}}, Guard{Proxies: balancers, ClientIPHeader: "X-Real-IP"}
	})
	for peer, want := range map[string]string{"10.0.0.1": "198.51.100.7", "203.0.113.9": "203.0.113.9"} {
		ownerLog.Reset()
		entryLog.Reset()
		entry.from(peer).do("GET", c.path, "", "Cart-Token", c.token, "X-Real-IP", "198.51.100.7", forwardedClientHeader, "192.0.2.66").want(http.StatusOK)
		for _, log := range []string{ownerLog.String(), entryLog.String()} {
			if !strings.Contains(log, `"client":"`+want+`"`) {
				t.Errorf("from %s: got log %s, want client %s", peer, log, want)
			}
		}
	}
}
