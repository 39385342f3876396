package loopback

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
)

// CheckURL is [Hosts.CheckURL] without any further hosts.
func CheckURL(raw string) error { return Hosts(nil).CheckURL(raw) }

// CheckURL returns an error unless raw is an https URL, or an http URL of a loopback host or a host in h. Traffic to any
// other URL could be read or forged. The error names at most the host, because the rest may contain a secret.
func (h Hosts) CheckURL(raw string) error {
	u, err := url.Parse(raw)
	isHTTP := err == nil && (u.Scheme == "https" || u.Scheme == "http")
	if !isHTTP || u.Hostname() == "" {
		return errors.New("not a URL like https://shop.example/path")
	}
	if host := canonical(u.Host); u.Scheme == "http" && !isLocal(host) && !h.contains(host) {
		return fmt.Errorf("neither an https URL nor a loopback URL; if you trust the network, add --allow-http %.253s", host)
	}
	return nil
}

// CheckReferral is like [Hosts.CheckURL] for a URL that the server at from has supplied, as in a redirect. Plain HTTP to
// a loopback host that is not in h is accepted only if from is such a URL too. Otherwise a remote server could drop TLS,
// or point at this machine's unauthenticated listeners.
func (h Hosts) CheckReferral(from, to string) error {
	if err := h.CheckURL(to); err != nil {
		return err
	}
	if host, local := plainLocalHost(to); local && !h.contains(host) {
		if _, local := plainLocalHost(from); !local {
			return fmt.Errorf("not an https URL, and on this machine; if that is intended, add --allow-http %.253s", host)
		}
	}
	return nil
}

// plainLocalHost returns the host of raw, and whether raw is an http URL of a loopback host.
func plainLocalHost(raw string) (host string, ok bool) {
	u, err := url.Parse(raw)
	if err != nil {
		return "", false
	}
	host = canonical(u.Host)
	return host, u.Scheme == "http" && isLocal(host)
}

func isLocal(host string) bool {
	a, _ := netip.ParseAddr(host)
	return host == "localhost" || a.IsLoopback()
}
