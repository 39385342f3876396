package cli

import (
	"bytes"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
)

func TestBackupKeep(t *testing.T) {
	const (
		oldest = "cartd-20010101T030000Z.db"
		older  = "cartd-20010102T030000Z.db"
		future = "cartd-29990101T030000Z.db"
	)
	foreign := []string{"cartd-20000101T030000Z.db.gz", "cartd-before-upgrade.db", "notes.txt"}
	store := filepath.Join(t.TempDir(), "data")
	if code, _, stderr := cartd(t, "restore", "--data-dir", store, emptyBackup(t)); code != 0 {
		t.Fatal(stderr)
	}
	for name, test := range map[string]struct {
		store, keep  string
		code         int
		before, kept []string
	}{
		"fewer than the number":  {store, "5", 0, []string{oldest, older}, []string{oldest, older}},
		"more than the number":   {store, "2", 0, []string{oldest, older}, []string{older}},
		"the clock was set back": {store, "1", 0, []string{older, future}, nil},
		"the backup fails":       {t.TempDir(), "1", 1, []string{oldest, older}, []string{oldest, older}},
		"zero":                   {store, "0", 2, []string{oldest}, []string{oldest}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			for _, name := range slices.Concat(test.before, foreign) {
				if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			code, stdout, stderr := cartd(t, "backup", "--data-dir", test.store, "--keep", test.keep, dir)
			if code != test.code {
				t.Fatalf("got exit code %d, want %d: %s", code, test.code, stderr)
			}
			want := slices.Concat(test.kept, foreign)
			if code == 0 {
				written, _, _ := strings.Cut(stdout, ": ")
				want = append(want, filepath.Base(written))
			}
			slices.Sort(want)
			if got := slices.Sorted(maps.Keys(filesIn(t, dir))); !slices.Equal(got, want) {
				t.Errorf("got files %q, want %q", got, want)
			}
		})
	}

	code, _, stderr := cartd(t, "backup", "--data-dir", store, "--keep", "3", filepath.Join(store, "missing"))
	if code != 2 || !strings.Contains(stderr, "existing directory") {
		t.Errorf("a missing directory: got exit code %d and %q", code, stderr)
	}
}

// storeWithoutItsKey returns a data directory with a customer's cart, whose key is kept elsewhere.
func storeWithoutItsKey(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	db, err := sqlite.Open(t.Context(), dir, sqlite.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	key := &rules.CustomerKey{1}
	service := cart.New(cart.Options{Store: db, CustomerKey: func() (*rules.CustomerKey, error) { return key, nil }})
	add := rules.Step{Command: rules.Add{Line: rules.LineRef{SKU: "MUG"}, Quantity: 1}}
	q := &cart.Request{Cart: key.CartID("ann", "EUR", 0), Access: cart.Access{Customer: "ann"}, Steps: []rules.Step{add}}
	if _, err := service.Execute(t.Context(), q); err != nil {
		t.Error(err)
	}
	if err := service.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestIncompleteBackupDeletesNothing(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "cartd-20010101T030000Z.db"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	code, _, stderr := cartd(t, "backup", "--data-dir", storeWithoutItsKey(t), "--keep", "1", dir)
	if files := filesIn(t, dir); code != 1 || len(files) != 2 || !strings.Contains(stderr, "incomplete") {
		t.Errorf("got exit code %d, %d files and %q; want 1, and both backups", code, len(files), stderr)
	}
}

func TestBackupWarnsOfASeparateLedger(t *testing.T) {
	for variable, warns := range map[string]bool{"CARTD_LEDGER_URL=postgres://db/ledger": true, "CARTD_LEDGER_URL=": false} {
		var stdout, stderr bytes.Buffer
		args := []string{"backup", "--data-dir", storeWithoutItsKey(t), filepath.Join(t.TempDir(), "backup.db")}
		code := Run(t.Context(), args, []string{variable}, &stdout, &stderr)
		if code != 0 || strings.Contains(stderr.String(), "lacks the ledger") != warns {
			t.Errorf("%s: got exit code %d and %q", variable, code, &stderr)
		}
	}
}
