// Package etag encodes versions as entity tags, and reads them from conditional headers, also after a proxy has rewritten
// them.
package etag

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"strings"
)

// IfMatchVersions returns the versions named by If-Match headers. A nil result means that there is no condition.
// An empty, non-nil result means that no tag was valid, so the condition always fails.
func IfMatchVersions(headers []string) []uint64 {
	if len(headers) == 0 {
		return nil
	}
	list := []uint64{}
	for tag := range All(headers) {
		if tag == "*" { // matches any existing resource
			return nil
		}
		if version, ok := Parse(tag); ok {
			list = append(list, version)
		}
	}
	return list
}

// Matches reports whether a list of entity tags contains current or "*".
func Matches(headers []string, current string) bool {
	for tag := range All(headers) {
		if tag == current || tag == "*" {
			return true
		}
	}
	return false
}

// All iterates over the entity tags in a list of header values, undoing changes made by proxies.
func All(headers []string) iter.Seq[string] {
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
	plainLength   = 13 // including the quotes
	variantLength = 9  // a dot and eight hexadecimal digits
)

// Append appends the entity tag for a version. [RFC 9110, 8.8.3] If the same version can have different
// response bodies, variant is non-nil and its checksum is added to the tag.
func Append(b []byte, version uint64, variant []string) []byte {
	var raw [8]byte
	binary.BigEndian.PutUint64(raw[:], version)
	b = append(b, '"')
	b = base64.RawURLEncoding.AppendEncode(b, raw[:])
	if variant != nil {
		b = fmt.Appendf(b, ".%08x", crc32.ChecksumIEEE([]byte(strings.Join(variant, "\n"))))
	}
	return append(b, '"')
}

// closingQuote returns the index at which Append put the closing quote of tag.
func closingQuote(tag string) int {
	if len(tag) > plainLength && tag[plainLength-1] == '.' {
		return plainLength - 1 + variantLength
	}
	return plainLength - 1
}

// Parse returns the version in an entity tag from Append, ignoring any variant.
func Parse(tag string) (version uint64, ok bool) {
	if end := closingQuote(tag); len(tag) != end+1 || tag[0] != '"' || tag[end] != '"' {
		return 0, false
	}
	var raw [8]byte
	if n, err := base64.RawURLEncoding.Strict().Decode(raw[:], []byte(tag[1:plainLength-1])); err != nil || n != len(raw) {
		return 0, false
	}
	return binary.BigEndian.Uint64(raw[:]), true
}

// stripProxyEncoding removes the weak prefix and the encoding suffix that a compressing proxy may add to an entity tag.
// The rewritten tag still identifies the same version.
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
