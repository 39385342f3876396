package loopback

import (
	"errors"
	"net/netip"
	"net/url"
)

// CheckURL refuses a URL whose traffic others could read or forge: it has to be https, or stay on this machine. The error does
// not show the URL, which may hold a secret.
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
