package api

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"strings"

	"cartd/cart"
	"cartd/cart/rules"
)

// ifMatchVersions returns the cart versions named by If-Match headers. A nil result means that there is no condition.
// An empty, non-nil result means that no tag was valid, so the condition always fails.
func ifMatchVersions(headers []string) []uint64 {
	if len(headers) == 0 {
		return nil
	}
	list := []uint64{}
	for tag := range entityTags(headers) {
		if tag == "*" { // matches any existing cart
			return nil
		}
		if version, ok := parseETag(tag); ok {
			list = append(list, version)
		}
	}
	return list
}

// matchesETag reports whether a list of entity tags contains current or "*".
func matchesETag(headers []string, current string) bool {
	for tag := range entityTags(headers) {
		if tag == current || tag == "*" {
			return true
		}
	}
	return false
}

// entityTags iterates over the entity tags in a list of header values, undoing changes made by proxies.
func entityTags(headers []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, header := range headers {
			for tag := range strings.SplitSeq(header, ",") {
				if !yield(stripProxyEncoding(strings.TrimSpace(tag))) {
					return
				}
			}
		}
	}
}

const (
	etagLength    = 13 // including the quotes
	variantLength = 9  // a dot and eight hexadecimal digits
)

// appendETag appends the entity tag for a cart version. [RFC 9110, 8.8.3] If the same version can have different
// response bodies, variant is non-nil and its checksum is added to the tag.
func appendETag(b []byte, version uint64, variant []string) []byte {
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], version)
	b = append(b, '"')
	b = base64.RawURLEncoding.AppendEncode(b, raw[:])
	if variant != nil {
		b = fmt.Appendf(b, ".%08x", crc32.ChecksumIEEE([]byte(strings.Join(variant, "\n"))))
	}
	return append(b, '"')
}

// variantOf returns the data other than the cart's version that affects the response body, or nil if there is none.
//
// For a customer cart that has not been saved yet, this is the cart ID. All such carts share one version and one URL,
// so a browser would otherwise show one customer the cached cart of the previous customer.
func variantOf(service *cart.Service, v *rules.View) []string {
	if len(v.State().VV) == 0 {
		return []string{v.ID.String()}
	}
	return customLimitWarnings(service, v)
}

// customLimitWarnings returns a cart's warnings as its ETag variant, if this node's limits may produce other warnings
// than the default limits. Otherwise it returns nil, so that the cart has the same tag in every release. It also
// returns nil while the cluster includes version 0.1.0, which cannot parse the longer tag.
func customLimitWarnings(service *cart.Service, v *rules.View) []string {
	limits, usual := service.Limits(), rules.DefaultLimits
	if limits == usual {
		return nil
	}
	differs := func(n, limit, usual int64) bool { return limit != usual && n > min(limit, usual) }
	own := differs(int64(v.LineCount), int64(limits.Lines), int64(usual.Lines)) || differs(v.MaxQuantity, limits.Quantity, usual.Quantity)
	if !own || !service.AllKnow(rules.WireRules) {
		return nil
	}
	return append([]string{}, v.Warnings...) // non-nil even if empty: having no warnings is a variant too
}

// closingQuote returns the index at which appendETag put the closing quote of tag.
func closingQuote(tag string) int {
	if len(tag) > etagLength && tag[etagLength-1] == '.' {
		return etagLength - 1 + variantLength
	}
	return etagLength - 1
}

// parseETag returns the version in an entity tag from appendETag, ignoring any variant.
func parseETag(tag string) (version uint64, ok bool) {
	if end := closingQuote(tag); len(tag) != end+1 || tag[0] != '"' || tag[end] != '"' {
		return 0, false
	}
	var raw [8]byte
	if n, err := base64.RawURLEncoding.Strict().Decode(raw[:], []byte(tag[1:etagLength-1])); err != nil || n != len(raw) {
		return 0, false
	}
	return binary.BigEndian.Uint64(raw[:]), true
}

// stripProxyEncoding removes the weak prefix and the encoding suffix that a compressing proxy may add to an entity tag.
// The rewritten tag still identifies the same cart version.
func stripProxyEncoding(tag string) string {
	tag = strings.TrimPrefix(tag, "W/")
	end := closingQuote(tag)
	if len(tag) <= end+1 {
		return tag
	}
	switch strings.Trim(tag[end:], `"`) { // some proxies put the suffix after the closing quote
	case "-gzip", "--gzip", ";gzip", "-br", "-deflate", "-zstd":
		return tag[:end] + `"`
	}
	return tag
}
