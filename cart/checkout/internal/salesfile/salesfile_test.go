package salesfile

import (
	"crypto/sha256"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/rules"
)

func TestDamageIsDetected(t *testing.T) {
	s := ledgertest.Shop{TB: t}
	row := ledgertest.Fresh("ann").Row
	row.Attempts = checkout.Attempts{Started: 2, Failed: 1, StartedAt: row.CreatedAt, Reference: "pi_2", Revision: 1}
	row.EarlierAttempts = []checkout.Payment{{Attempt: 1, StartedAt: row.CreatedAt, Reference: "pi_1"}}
	want := Content[string]{"ledger", time.Unix(1, 0).UTC(), []checkout.Row{row}, []rules.ID{ledgertest.NewID()}}
	path, err := Write(t.TempDir(), want)
	s.Check(err)
	got, err := Read[string](path)
	s.Check(err)
	s.Equal("content", got, want)

	data, err := os.ReadFile(path)
	s.Check(err)
	for i := range data {
		flipped := slices.Clone(data)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, data[:i]} {
			if _, err := decode[string](damaged); err == nil {
				t.Fatalf("damage at byte %d was not detected", i)
			}
		}
	}
	s.Check(os.Truncate(path, maxSize+1))
	if _, err := Read[string](path); !errors.Is(err, errTooLarge) {
		t.Errorf("an oversized file: got %v, want %v", err, errTooLarge)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{"ledger":"a","checkouts":[{"State":"open","Goods":"AQ=="}],"erased":[]}`))
	f.Fuzz(func(_ *testing.T, body []byte) {
		sum := sha256.Sum256(body)
		_, _ = decode[string](slices.Concat([]byte(header), body))
		_, _ = decode[string](slices.Concat([]byte(header), sum[:], body))
	})
}
