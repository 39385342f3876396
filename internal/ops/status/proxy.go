package status

// untrustedProxy is OK, because any client on the local network can cause it, and so that it does not block the rolling
// restart that fixes it.
func (all *findings) untrustedProxy(doc *Document) {
	if p := doc.UntrustedProxy; p != nil {
		all.add(OK, "clients", "%s forwarded a request %s ago but is not a trusted proxy, so all shoppers behind it share one rate limit; "+
			"if it is your proxy, add it to --trusted-proxy", p.Address, doc.age(p.Seen))
	}
}
