package handbook

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

var packagedBackup = handbook.Scenario{
	Name:     "package",
	Sections: []string{"Backing up a data directory", "Restoring a data directory", "Testing a backup"},
	Run:      restorePackagedBackup,
}

func TestHandbookBackupAfterInit(t *testing.T) {
	t.Parallel()
	followIsolated(t, readRunbook(t), packagedBackup)
}

// restorePackagedBackup backs up a node from cartd init, whose customer key is outside its data directory. The node then
// loses its store, and must find a customer's cart again after the restore.
func restorePackagedBackup(t *testing.T, o *handbook.Operator) {
	m := newMachine(t, o)
	m.write(filepath.Join(o.Dir, "products.csv"), "sku,title,price,currency\nTEE-RED,Red T-shirt,25.00,EUR\n")
	o.Start("cartd init --shop " + shopURL + " --url " + cartsURL + `
systemd-sysusers
install -g cartd -m 640 -t /etc/cartd cartd-setup/etc/*
install -g cartd -m 640 -t /etc/cartd products.csv
systemctl enable --now cartd`).Succeeds()
	token := o.Start("set -a; . cartd-setup/backend.env; cartd token --sub ada").Succeeds()
	asCustomer := func(method, path, body string) harness.Response {
		t.Helper()
		node := &harness.Process{T: t, API: "http://127.0.0.1:8080"}
		response := node.Must(method, path, body, "Authorization", "Bearer "+strings.TrimSpace(token))
		if response.Status != http.StatusOK {
			t.Fatalf("%s %s: got %d %s, want 200", method, path, response.Status, response.Body)
		}
		return response
	}
	cart := "/v1/carts/" + asCustomer("GET", harness.OwnCart, "").Cart.ID
	asCustomer("POST", cart+"/line-items", `{"sku":"TEE-RED","quantity":3}`)

	const dataDir, backupDir = "/var/lib/cartd", "/var/lib/cartd-backups"
	listed := o.Section("Backing up a data directory").Run("systemctl")
	backup := filepath.Join(backupDir, strings.TrimSpace(listed))
	o.Start("systemctl stop cartd; rm " + dataDir + "/*; systemctl start cartd").Succeeds()
	if got := asCustomer("GET", harness.OwnCart, ""); got.Cart.TotalQuantity != 0 {
		t.Fatalf("the cart survived the loss of the store: %s", got.Body)
	}

	restore := o.Section("Restoring a data directory")
	restore.Says("`DATA_DIR` to `"+dataDir+"`", backupDir)
	o.Set("DATA_DIR", dataDir)
	o.Set("FILE", backup)
	restore.Run("cartd restore")
	if got := asCustomer("GET", harness.OwnCart, ""); got.Cart.TotalQuantity != 3 {
		t.Errorf("the customer's cart was not restored: %s", got.Body)
	}
	verifyBackup(t, o, backup, cart)
}
