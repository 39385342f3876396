package node

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

func storeGuestCart(t *testing.T, s *cart.Service) rules.ID {
	t.Helper()
	id, _, _, err := s.Create(t.Context(), cart.Access{}, "EUR", nil, store.Default)
	mustSucceed(t, err)
	return id
}

func storeErasedCart(t *testing.T, s *cart.Service) rules.ID {
	t.Helper()
	id := storeGuestCart(t, s)
	mustSucceed(t, s.EraseGuest(t.Context(), id, store.Default))
	return id
}

func storeCustomerCart(t *testing.T, s *cart.Service) rules.ID {
	t.Helper()
	id, err := s.CustomerCart(t.Context(), "ann", "EUR")
	mustSucceed(t, err)

	add := rules.Add{Line: rules.LineRef{SKU: "mug"}, Quantity: 1}
	add.UnitPrice = &rules.Money{Amount: 100, Currency: "EUR"}
	_, err = s.Execute(t.Context(), &cart.Request{Cart: id, Access: cart.Access{Customer: "ann", Trusted: true}, Steps: []rules.Step{{Command: add}}})
	mustSucceed(t, err)
	return id
}

// ageFingerprint makes the saved fingerprint look that much older. If isOldRelease is set, its rows have no expiry, and only the
// file's time shows its age. Otherwise that time is new, as in a copy.
func ageFingerprint(t *testing.T, dir string, age time.Duration, isOldRelease bool) {
	t.Helper()
	file := filepath.Join(dir, databaseFingerprintFile)
	text, err := os.ReadFile(file)
	var saved postgres.Landmarks
	mustSucceed(t, err, json.Unmarshal(text, &saved))
	if len(saved.Rows) == 0 {
		t.Fatalf("the fingerprint has no rows: %s", text)
	}

	for i, row := range saved.Rows {
		if isOldRelease {
			saved.Rows[i].Expires = 0
		} else if row.Expires != 0 {
			saved.Rows[i].Expires -= age.Milliseconds()
		}
	}
	mustSucceed(t, writeNote(dir, databaseFingerprintFile, &saved))

	if isOldRelease {
		mustSucceed(t, os.Chtimes(file, time.Time{}, time.Now().Add(-age)))
	}
}

// A saved fingerprint shows a loss for as long as the purge cannot explain it, and no longer.
func TestOldFingerprintAllowsForThePurge(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()

	for _, test := range []struct {
		name         string
		store        func(*testing.T, *cart.Service) rules.ID
		isOldRelease bool
		days         time.Duration
		wantEmptied  bool
	}{
		{"guest", storeGuestCart, false, 36, true},
		{"guest", storeGuestCart, false, 38, false},
		{"customer", storeCustomerCart, false, 96, true},
		{"customer", storeCustomerCart, false, 98, false},
		{"erased", storeErasedCart, false, 400, true},
		{"customer of an old release", storeCustomerCart, true, 7, true},
		{"customer of an old release", storeCustomerCart, true, 8, false},
	} {
		t.Run(fmt.Sprintf("%s after %d days", test.name, test.days), func(t *testing.T) {
			t.Parallel()
			c := standaloneConfig(t)
			c.DatabaseURL = pgtest.New(t)
			c.HasDataDir = true

			first, err := Start(t.Context(), c, slog.New(slog.DiscardHandler))
			mustSucceed(t, err)
			test.store(t, first.Service())
			mustSucceed(t, first.Stop())

			ageFingerprint(t, c.DataDir, test.days*24*time.Hour, test.isOldRelease)
			runSQL(t, c.DatabaseURL, "DELETE FROM carts")

			db := mustStart(t, c).database
			mustSucceed(t, db.Inspect(t.Context()))
			if db.Emptied() != test.wantEmptied {
				t.Errorf("emptied is %v, want %v", db.Emptied(), test.wantEmptied)
			}
		})
	}
}

func TestFingerprintGetsAndKeepsExpiriesDespiteFailedReads(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	c := standaloneConfig(t)
	c.DatabaseURL = pgtest.New(t)
	n := mustStart(t, c)
	storeCustomerCart(t, n.Service())

	db := n.database
	mustSucceed(t, db.Inspect(t.Context()))
	saver := fingerprintSaver{db: db, dir: t.TempDir()}
	wantExpiry := func(ctx context.Context, want bool, when string) {
		t.Helper()
		mustSucceed(t, saver.save(ctx, db.Landmarks()))
		if text := filetest.Content(t, filepath.Join(saver.dir, databaseFingerprintFile)); strings.Contains(text, "expires") != want {
			t.Errorf("%s: got %s, want an expiry: %v", when, text, want)
		}
	}

	failing, cancel := context.WithCancel(t.Context())
	cancel()
	wantExpiry(failing, false, "after a failed read")
	wantExpiry(t.Context(), true, "after the next read")

	saver.savedAt = saver.savedAt.Add(-resaveDatabaseFingerprintEvery)
	wantExpiry(failing, true, "after a failed refresh")
}
