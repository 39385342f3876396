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

// versions returns the versions that the entity tags of a list name, an empty list where none of
// them is one, and nil where there is no condition.
func ifMatchVersions(headers []string) []uint64 {
	if len(headers) == 0 {
		return nil
	}
	list := []uint64{}
	for tag := range entityTags(headers) {
		if tag == "*" { // any cart that there is
			return nil
		}
		if version, ok := parseETag(tag); ok {
			list = append(list, version)
		}
	}
	return list
}

// matches reports whether a list of entity tags names the current one.
func matchesETag(headers []string, current string) bool {
	for tag := range entityTags(headers) {
		if tag == current || tag == "*" {
			return true
		}
	}
	return false
}

// entityTags iterates over the members of a list of entity tags, as cartd has made them.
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
	etagLength    = 13 // with its quotes
	variantLength = 9  // what a variant adds: a dot and its checksum
)

// appendETag appends the entity tag of a version. [RFC 9110, 8.8.3] One that may be shown in several ways has a variant.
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

// variantOf returns what the version of a cart does not tell of its answer, or nil. All carts that there are not yet have one
// version, and one URL too: a browser would show the next customer what it has kept of the last.
func variantOf(service *cart.Service, v *cart.View) []string {
	if len(v.State().VV) == 0 {
		return []string{v.ID.String()}
	}
	return customLimitWarnings(service, v)
}

// ownWarnings returns the warnings of a cart for its entity tag, where the limits of this node bring others than the usual ones.
// Any other cart has the tag that every release gives it, as all do beside the first: that would not know the longer one.
func customLimitWarnings(service *cart.Service, v *cart.View) []string {
	limits, usual := service.Limits(), cart.DefaultLimits
	if limits == usual {
		return nil
	}
	differs := func(n, limit, usual int64) bool { return limit != usual && n > min(limit, usual) }
	own := differs(int64(v.LineCount), int64(limits.Lines), int64(usual.Lines)) || differs(v.MaxQuantity, limits.Quantity, usual.Quantity)
	if !own || !service.AllKnow(rules.WireRules) {
		return nil
	}
	return append([]string{}, v.Warnings...) // none, too, are others
}

// closingQuote returns where appendETag has ended an entity tag.
func closingQuote(tag string) int {
	if len(tag) > etagLength && tag[etagLength-1] == '.' {
		return etagLength - 1 + variantLength
	}
	return etagLength - 1
}

// parseETag reads the version in what appendETag wrote.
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

// original undoes what a proxy that compresses has made of an entity tag: it names the same cart.
func stripProxyEncoding(tag string) string {
	tag = strings.TrimPrefix(tag, "W/")
	end := closingQuote(tag)
	if len(tag) <= end+1 {
		return tag
	}
	switch strings.Trim(tag[end:], `"`) { // some put theirs behind the quote
	case "-gzip", "--gzip", ";gzip", "-br", "-deflate", "-zstd":
		return tag[:end] + `"`
	}
	return tag
}
