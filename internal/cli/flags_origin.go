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

var errInvalidOrigin = errors.New("not a valid origin: " +
	"use * or a form such as https://shop.example or https://*.shop.example, without a path")

// normalizeOrigin converts a --cors-origin value to the form that browsers send in the Origin header, because origins
// are compared byte for byte. The value may be * for all origins, and its host may start with *. for all subdomains.
func normalizeOrigin(text string) (string, error) {
	text = strings.TrimSpace(text)
	if text == "*" {
		return text, nil
	}
	scheme, address, _ := strings.Cut(text, "://")
	address, wildcard := strings.CutPrefix(address, "*.")
	u, ok := parseHTTPURL(scheme + "://" + address)
	valid := ok && strings.TrimPrefix(u.Path, "/") == "" && !strings.ContainsAny(address, "?#")
	if !valid {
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

// parseHTTPURL parses text, and reports whether it is an http or https URL without credentials.
func parseHTTPURL(text string) (_ *url.URL, ok bool) {
	u, err := url.Parse(text)
	if err != nil || u.User != nil {
		return nil, false
	}
	return u, u.Scheme == "http" || u.Scheme == "https"
}

// defaultPorts has the port of each scheme that browsers omit from an origin.
var defaultPorts = map[string]uint64{"https": 443, "http": 80}

// idnaProfile converts host names to ASCII as browsers do [UTS 46]. Like browsers, it accepts some names that are
// invalid in the DNS.
var idnaProfile = idna.New(idna.MapForLookup(), idna.BidiRule(), idna.StrictDomainName(false), idna.CheckHyphens(false))

// numericLabel matches a final host name label that makes browsers parse the whole host as an IPv4 address.
var numericLabel = regexp.MustCompile(`^([0-9]+|0x[0-9a-f]*)$`)

// normalizeHost returns the host of u in the form that browsers send. If wildcard is set, the host must be a name,
// because an IP address has no subdomains.
func normalizeHost(u *url.URL, wildcard bool) (string, error) {
	name := u.Hostname()
	if strings.Contains(name, ":") {
		a, err := netip.ParseAddr(name)
		valid := err == nil && a.Zone() == "" && !wildcard
		switch b := a.As16(); {
		case !valid:
			return "", errInvalidOrigin
		case a.Is4In6(): // Go would format the IPv4 part with dots; browsers use hex
			return fmt.Sprintf("[::ffff:%x:%x]", int(b[12])<<8|int(b[13]), int(b[14])<<8|int(b[15])), nil
		}
		return "[" + a.String() + "]", nil
	}
	name, err := idnaProfile.ToASCII(name)
	valid := err == nil && name != "" && !strings.ContainsAny(name, " #%*/:<>?@[\\]^|")
	if !valid {
		return "", errInvalidOrigin
	}
	if numericLabel.MatchString(name[strings.LastIndexByte(name, '.')+1:]) {
		if _, err := netip.ParseAddr(name); err != nil || wildcard {
			return "", fmt.Errorf("not a valid origin: %s is neither a host name nor an IP address such as 10.0.0.7", name)
		}
	}
	return name, nil
}
