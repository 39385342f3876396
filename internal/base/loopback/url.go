package loopback

import (
	"errors"
	"net/netip"
	"net/url"
)

// CheckURL returns an error unless raw is an https URL or an http URL of a loopback host. Traffic to any other URL
// could be read or forged. The error omits the URL, which may contain a secret.
func CheckURL(raw string) error {
	u, err := url.Parse(raw)
	if err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http" {
		return errors.New("not a URL like https://shop.example/path")
	}
	host := canonical(u.Host)
	if a, _ := netip.ParseAddr(host); u.Scheme == "http" && host != "localhost" && !a.IsLoopback() {
		return errors.New("neither an https URL nor a loopback URL")
	}
	return nil
}
