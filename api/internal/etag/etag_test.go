package etag

import (
	"testing"
)

func TestETag(t *testing.T) {
	for _, version := range []uint64{0, 1, 1 << 63, 1<<64 - 1} {
		tag := string(Append(nil, version, nil))
		if got, ok := Parse(tag); !ok || got != version {
			t.Errorf("version %d was encoded as %s and decoded as %d", version, tag, got)
		}
	}
	for _, tag := range []string{"", `""`, `"AAAAAAAAAA"`, `"AAAAAAAAAA!"`, `"AAAAAAAAAAB"`, `AAAAAAAAAAA`, "\"AAAAAAAAAA\n\""} {
		if _, ok := Parse(tag); ok {
			t.Errorf("Parse accepted %s", tag)
		}
	}
}

func TestGenuineTagThatEndsLikeAProxySuffix(t *testing.T) {
	const tag = `"AAAAAA-gzip"`
	if got := stripProxyEncoding(tag); got != tag {
		t.Errorf("got %s, want %s", got, tag)
	}
}
