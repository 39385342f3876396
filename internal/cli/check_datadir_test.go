package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/internal/testutil/filetest"
)

func TestCheckNotesUnwritableDataDir(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("permissions are not checked on Windows")
	}
	dir, file := t.TempDir(), filetest.New(t, "")
	readOnly := filepath.Join(dir, "read-only")
	if err := os.Mkdir(readOnly, 0o500); err != nil {
		t.Fatal(err)
	}
	isRoot := os.Geteuid() == 0

	for path, wantNote := range map[string]bool{
		file:                           true,
		filepath.Join(file, "below"):   true,
		readOnly:                       !isRoot,
		filepath.Join(readOnly, "new"): !isRoot,
		dir:                            false,
		filepath.Join(dir, "a", "b"):   false,
	} {
		var out strings.Builder
		args := []string{"check", "--offline", "--database-url", "postgres://127.0.0.1:1/cartd"}
		code := Run(t.Context(), args, []string{"CARTD_DATA_DIR=" + path}, &out, &out)
		if code != 0 || strings.Contains(out.String(), "note: cannot write to the data directory") != wantNote {
			t.Errorf("%s: got exit code %d, and want a note: %t\n%s", path, code, wantNote, &out)
		}
	}
	if made, err := os.ReadDir(dir); err != nil || len(made) != 1 {
		t.Errorf("got the files %v (error: %v), want only the test's", made, err)
	}
}

func TestCheckNotesMergesWithoutMarkers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	queue := func(merges ...privacy.Merge) {
		var lines strings.Builder
		for _, m := range merges {
			if err := json.NewEncoder(&lines).Encode(m); err != nil {
				t.Fatal(err)
			}
		}
		filetest.Replace(t, filepath.Join(dir, "cartd-queued-merges.jsonl"), lines.String())
	}
	marked := privacy.Merge{From: "a", Into: "b", FromMarker: rules.NewID(), IntoMarker: rules.NewID()}

	wantCheck(t, "--data-dir "+dir, 0)
	queue()
	wantCheck(t, "--data-dir "+dir, 0)
	queue(marked)
	wantCheck(t, "--data-dir "+dir, 0)
	queue(marked, privacy.Merge{From: "c", Into: "d"})
	wantCheck(t, "--data-dir "+dir, 0, "cartd-queued-merges.jsonl", "repeat")
}
