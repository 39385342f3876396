package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
)

func TestRestoreWithoutATemporaryDirectory(t *testing.T) {
	file := mustBackUp(t, storeWithoutItsKey(t))
	restoreWith := func(t *testing.T, temporary string) {
		dir := filepath.Join(t.TempDir(), "data")
		t.Setenv("TMPDIR", temporary)
		if output := mustRestore(t, dir, file); !strings.Contains(output, " 1 changed") {
			t.Errorf("got %s", output)
		}
		for _, place := range []string{dir, temporary} {
			if copies, _ := filepath.Glob(place + "/*/*"); len(copies) > 0 {
				t.Errorf("the restore left %q", copies)
			}
		}
	}
	t.Run("missing", func(t *testing.T) { restoreWith(t, filepath.Join(t.TempDir(), "missing")) })
	t.Run("read-only", func(t *testing.T) {
		disk := filetest.Disk(t, 1<<20)
		if err := syscall.Mount("", disk, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""); err != nil {
			t.Fatal(err)
		}
		restoreWith(t, disk)
	})
	size := int64(len(filetest.Content(t, file)))
	for _, pages := range []int64{-2, 0, 6, 10, 12} { // the copy may fit, but not the files that its store adds
		t.Run(fmt.Sprint(pages, " spare pages"), func(t *testing.T) {
			if pages == 6 {
				testutil.SkipUnlessLong(t) // goose retries for 3 s
			}
			restoreWith(t, filetest.Disk(t, size+pages*4096))
		})
	}
}
