package keyfile

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"cartd/gossip"
)

// A caller creates a missing key, so that error must be recognizable whatever the name looks like.
func TestMissingFile(t *testing.T) {
	key := gossip.GenerateKey().Text()
	for name, wantHidden := range map[string]bool{
		key:            true,
		"whsec_" + key: true,
		"/var/lib/a/directory/with/a/rather/long/name/that/has/zone=a/customer.key": false,
		"/run/secrets/cartd_customer_key_of_the_production_shop":                    false,
	} {
		_, err := ReadCustomerKey(name)
		if !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), name) == wantHidden {
			t.Errorf("%s: got %v, want a missing file whose name is hidden: %t", name, err, wantHidden)
		}
	}
}
