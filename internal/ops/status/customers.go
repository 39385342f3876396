package status

import "strings"

// Customers is the status of a node's support for logged-in customers.
type Customers struct {
	Key       string   `json:"key,omitempty"`        // fingerprint of the customer key
	Refusal   string   `json:"refusal,omitempty"`    // why that key must not be used
	OtherKeys []string `json:"other_keys,omitempty"` // fingerprints of conflicting keys, each with a node that has it
	Tokens    *Tokens  `json:"tokens,omitempty"`     // nil if the node accepts no customer tokens
}

// Tokens is the status of the keys that verify customer tokens.
type Tokens struct {
	Keys       int    `json:"keys"`                  // 0 if any provider has none
	FetchError string `json:"fetch_error,omitempty"` // why the last fetch of any provider's keys failed
}

// Unserved returns the reason why customer requests are rejected, or "" if they are served or c is nil.
func (c *Customers) Unserved() string {
	switch {
	case c == nil:
		return ""
	case c.Refusal == "" && c.Tokens != nil && c.Tokens.Keys == 0:
		return strings.TrimSuffix("no keys are available to verify customer tokens: "+c.Tokens.FetchError, ": ")
	}
	return c.Refusal
}

func (all *findings) customers(doc *Document) {
	switch c := doc.Customers; {
	case c == nil:
	case c.Unserved() != "":
		all.add(AtRisk, "customers", "requests are rejected: %s", c.Unserved())
	case len(c.OtherKeys) > 0:
		all.add(AtRisk, "customers", "requests are rejected by nodes whose customer key is not %s: %s", c.Key, strings.Join(c.OtherKeys, ", "))
	case c.Tokens != nil && c.Tokens.FetchError != "":
		all.add(AtRisk, "customers", "cannot fetch the JWKS: %s; using the previous keys", c.Tokens.FetchError)
	}
}
