package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/internal/keyfile"
)

func mustRestore(t *testing.T, dir string, args ...string) (stdout string) {
	t.Helper()
	code, stdout, stderr := cartd(t, append([]string{"restore", "--data-dir", dir}, args...)...)
	if code != 0 {
		t.Fatalf("restore: exit code %d: %s", code, stderr)
	}
	return stdout
}

func TestRestoreMovesNoCartToAnUnusedKey(t *testing.T) {
	withUnusedKey := func(dir string) string {
		if err := keyfile.WriteCustomerKey(keyfile.OwnCustomerKey(dir), &rules.CustomerKey{2}); err != nil {
			t.Fatal(err)
		}
		return dir
	}
	for name, test := range map[string]struct{ from, into string }{
		"the key is in the backup":         {withUnusedKey(storeWithoutItsKey(t)), t.TempDir()},
		"the key is in the target":         {storeWithoutItsKey(t), withUnusedKey(t.TempDir())},
		"the key is in both":               {withUnusedKey(storeWithoutItsKey(t)), withUnusedKey(storeWithoutItsKey(t))},
		"the backup has no customer carts": {withUnusedKey(emptyStore(t)), storeWithoutItsKey(t)},
	} {
		file := mustBackUp(t, test.from)
		if output := mustRestore(t, test.into, file); strings.Contains(output, "were moved") {
			t.Errorf("%s: got %s", name, output)
		}
		output := mustRestore(t, test.into, file, "--customer-key-file", keyfile.OwnCustomerKey(test.into))
		if !strings.Contains(output, " 1 customer carts had a different key and were moved") {
			t.Errorf("%s, and is given: got %s", name, output)
		}
	}
}

func TestRestoreWritesNoUnusedKeyToAMissingFile(t *testing.T) {
	from := storeWithoutItsKey(t)
	if err := keyfile.WriteCustomerKey(keyfile.OwnCustomerKey(from), &rules.CustomerKey{2}); err != nil {
		t.Fatal(err)
	}
	missing := filepath.Join(t.TempDir(), "mistyped.key")
	if output := mustRestore(t, t.TempDir(), mustBackUp(t, from), "--customer-key-file", missing); strings.Contains(output, "were moved") {
		t.Errorf("got %s", output)
	}
	if _, err := os.Stat(missing); err == nil {
		t.Error("the unused key was written")
	}
}

func TestRestoreNamesPaymentsAndLimits(t *testing.T) {
	output := mustRestore(t, t.TempDir(), emptyBackup(t))
	if !strings.Contains(output, "payments") || !strings.Contains(output, "sales limits") {
		t.Errorf("got %s", output)
	}
}

func TestRestoreRemovesALeftoverCopy(t *testing.T) {
	dir := t.TempDir()
	leftover := filepath.Join(dir, "cartd-restoring")
	if err := os.Rename(storeWithoutItsKey(t), leftover); err != nil {
		t.Fatal(err)
	}
	mustRestore(t, dir, emptyBackup(t))
	if _, err := os.Stat(leftover); err == nil {
		t.Error("the copy of an interrupted restore remains")
	}
}
