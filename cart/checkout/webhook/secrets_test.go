package webhook

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

func secretOf(n int) string {
	return secretPrefix + base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{byte(n)}, n))
}

func TestParseSecrets(t *testing.T) {
	a, b := secretOf(24), secretOf(32)
	for text, want := range map[string]int{
		a: 1, strings.TrimRight(b, "="): 1, a + " " + b: 2, "# old\r\n" + a + "\r\n\n" + b + " # new\n": 2,
		"": 0, "# " + a: 0, secretOf(23): 0, a[len(secretPrefix):]: 0, a + "!": 0, a + "\n" + b + "\n" + a: 0,
	} {
		secrets, err := ParseSecrets(text)
		if len(secrets) != want || (err == nil) != (want > 0) || strings.Contains(fmt.Sprint(err), a[10:20]) {
			t.Errorf("%q: got %d secrets, want %d; error: %v", text, len(secrets), want, err)
		}
	}
}
