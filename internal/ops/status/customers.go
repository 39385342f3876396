package status

import "strings"

// Customers is how a node can serve those who log in.
type Customers struct {
	Key       string   `json:"key,omitempty"`        // fingerprint of the customer key
	Refusal   string   `json:"refusal,omitempty"`    // why that may not be used
	OtherKeys []string `json:"other_keys,omitempty"` // their fingerprints, each with a node that has it
	Tokens    *Tokens  `json:"tokens,omitempty"`     // nothing where none are taken
}

// Tokens tells of the keys that customers' tokens are checked with.
type Tokens struct {
	Keys       int    `json:"keys"`
	FetchError string `json:"fetch_error,omitempty"` // why the last fetch of --jwks failed
}

// Unserved returns why customers are refused, or "".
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
		all.add(AtRisk, "customers", "--jwks: %s; using the previous keys until the next restart", c.Tokens.FetchError)
	}
}
