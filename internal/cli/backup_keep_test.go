package cli

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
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
