package quote

import (
	"net/netip"
	"strings"
	"unicode/utf8"

	"cartd/cart/rules"
)

// emailMessages returns a warning if no mail can reach the domain of the cart's email. Carts accept such an address,
// because they always have.
func emailMessages(v *rules.View) []Message {
	email, ok := v.Email()
	domain := email[strings.LastIndexByte(email, '@')+1:]
	if !ok || isMailDomain(domain) {
		return nil
	}
	return []Message{{
		Code:     emailDoubtful,
		Severity: Warning,
		Detail:   "the domain of the email address cannot exist; check it for typing errors",
	}}
}

// Limits of the DNS, in characters. An international name that exceeds them is even longer once it is encoded.
const (
	maxDomain      = 253
	maxDomainLabel = 63
)

// isMailDomain reports whether domain has the form of a public host name or of an address literal. [RFC 5321, 4.1.2]
func isMailDomain(domain string) bool {
	if strings.HasPrefix(domain, "[") {
		literal := strings.ToLower(strings.Trim(domain, "[]"))
		_, err := netip.ParseAddr(strings.TrimPrefix(literal, "ipv6:"))
		return err == nil
	}
	labels := strings.Split(domain, ".")
	if len(labels) < 2 || utf8.RuneCountInString(domain) > maxDomain {
		return false
	}
	for _, label := range labels {
		if !isDomainLabel(label) {
			return false
		}
	}
	topLevel := labels[len(labels)-1]
	numeric := strings.Trim(topLevel, "0123456789") == ""
	return len(topLevel) > 1 && !numeric
}

// isDomainLabel reports whether label can be a part of a host name. It allows all characters outside ASCII, because each
// registry has its own rules for them.
func isDomainLabel(label string) bool {
	if label == "" || utf8.RuneCountInString(label) > maxDomainLabel {
		return false
	}
	if strings.HasPrefix(label, "-") || strings.HasSuffix(label, "-") {
		return false
	}
	return !strings.ContainsFunc(strings.ToLower(label), func(r rune) bool {
		return r < utf8.RuneSelf && !strings.ContainsRune("abcdefghijklmnopqrstuvwxyz0123456789-", r)
	})
}
