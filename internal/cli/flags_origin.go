package cli

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/net/idna"
)

var errInvalidOrigin = errors.New("not a valid origin: use * or a form such as https://shop.example or https://*.shop.example, without a path")

// originOf returns the origin of pages that a text names, written as browsers send it: that is compared byte for byte.
// A * stands for the first names of a host, or for all.
func normalizeOrigin(text string) (string, error) {
	text = strings.TrimSpace(text)
	if text == "*" {
		return text, nil
	}
	scheme, address, _ := strings.Cut(text, "://")
	address, wildcard := strings.CutPrefix(address, "*.")
	u, err := url.Parse(scheme + "://" + address)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.User != nil || u.Path != "" && u.Path != "/" || strings.ContainsAny(address, "?#") {
		return "", errInvalidOrigin
	}
	host, err := normalizeHost(u, wildcard)
	if err != nil {
		return "", err
	}
	if wildcard {
		host = "*." + host
	}
	port, err := strconv.ParseUint("0"+u.Port(), 10, 16)
	if err != nil {
		return "", fmt.Errorf("not a valid origin: invalid port %s", u.Port())
	}
	if u.Port() != "" && port != defaultPorts[u.Scheme] {
		host += ":" + strconv.FormatUint(port, 10)
	}
	return u.Scheme + "://" + host, nil
}

// defaultPorts are left out of an origin.
var defaultPorts = map[string]uint64{"https": 443, "http": 80}

// domains writes names as browsers do [UTS 46]. They take more than there may be in the DNS.
var idnaProfile = idna.New(idna.MapForLookup(), idna.BidiRule(), idna.StrictDomainName(false), idna.CheckHyphens(false))

// number matches the last name of a host that browsers take for an IPv4 address.
var numericLabel = regexp.MustCompile(`^([0-9]+|0x[0-9a-f]*)$`)

// hostOf returns the host of a URL as browsers write it. Below it there are to be others, unless it is an address.
func normalizeHost(u *url.URL, wildcard bool) (string, error) {
	name := u.Hostname()
	if strings.Contains(name, ":") {
		a, err := netip.ParseAddr(name)
		switch b := a.As16(); {
		case err != nil || a.Zone() != "" || wildcard:
			return "", errInvalidOrigin
		case a.Is4In6(): // which Go writes with dots
			return fmt.Sprintf("[::ffff:%x:%x]", int(b[12])<<8|int(b[13]), int(b[14])<<8|int(b[15])), nil
		}
		return "[" + a.String() + "]", nil
	}
	name, err := idnaProfile.ToASCII(name)
	if err != nil || name == "" || strings.ContainsAny(name, " #%*/:<>?@[\\]^|") {
		return "", errInvalidOrigin
	}
	if numericLabel.MatchString(name[strings.LastIndexByte(name, '.')+1:]) {
		if _, err := netip.ParseAddr(name); err != nil || wildcard {
			return "", fmt.Errorf("not a valid origin: %s is neither a host name nor an IP address such as 10.0.0.7", name)
		}
	}
	return name, nil
}
