package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
)

const (
	ledgerSetting = "CARTD_LEDGER_URL"
	ledgerComment = "The database of sales, which all regions share."

	withoutLedgerNote = "\nThe regions have no ledger, so cartd opens no checkouts and sends no webhooks. " +
		"Erasures do not reach the checkouts of an earlier ledger.\n"
)

// ledger is the setting that gives a region its ledger. The zero value stands for no ledger.
type ledger struct {
	setting string // ledgerSetting, possibly with the suffix inFile
	raw     string // with its quotes
}

func (l ledger) isAbsent() bool { return l == ledger{} }

// value returns the ledger's URL or the name of its file, or "".
func (l ledger) value() string { return strings.Trim(l.raw, `'"`) }

// applyTo returns settings that have this ledger.
func (l ledger) applyTo(settings settingsText) settingsText {
	if !l.isAbsent() {
		return settings.with(l.setting, l.raw, ledgerComment)
	}

	settings = settings.without(ledgerSetting).without(ledgerSetting + inFile)
	return settingsText(strings.ReplaceAll(string(settings), "# "+ledgerComment+"\n\n\n", ""))
}

// ledgerIn returns the database that a setting names, directly or in a file, as a ledger.
func ledgerIn(settings settingsText, name string) ledger {
	for _, suffix := range []string{"", inFile} {
		if settings.value(name+suffix) != "" {
			return ledger{ledgerSetting + suffix, settings.raw(name + suffix)}
		}
	}
	return ledger{}
}

// ledgerOf returns the ledger that r shares with a new region.
func (p Plan) ledgerOf(r *otherRegion) (ledger, error) {
	ofNode, err := readUpTo(filepath.Join(r.dir, nodeFile), maxSettingsBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return ledger{}, err
	}
	settings := r.settings + "\n" + settingsText(strings.TrimPrefix(ofNode, "\uFEFF"))

	named, database := ledgerIn(settings, ledgerSetting), ledgerIn(settings, databaseSetting)
	user := ledgerUserIn(settings)
	listensForRegions := p.InPlace || settings.value(wanListenSetting) != "" // a node then has no ledger by default
	isChosen := named.value() != database.value() || settings.value(joinWANSetting) != ""

	switch {
	case p.NoCheckout && user != "":
		return ledger{}, fmt.Errorf("--no-checkout contradicts %s, which needs a ledger; remove one of them", user)
	case p.NoCheckout && !named.isAbsent() && isChosen:
		return ledger{}, fmt.Errorf("--no-checkout contradicts %s; if the shop no longer uses its ledger, first remove that setting in all regions",
			named.setting)
	case p.NoCheckout:
		return ledger{}, nil
	case !named.isAbsent():
		return named, nil
	case listensForRegions && user == "":
		return ledger{}, nil
	case database.isAbsent():
		return ledger{}, fmt.Errorf("the region has no ledger that another could share; set %s or %s in its %s, or pass --no-checkout",
			databaseSetting, ledgerSetting, settingsFile)
	}
	return database, nil
}

// ledgerUserIn returns the name of a setting with which a node refuses to start without a ledger, or "".
func ledgerUserIn(settings settingsText) string {
	for _, name := range []string{"CARTD_WEBHOOK_URL", "CARTD_PAYMENT_URL"} {
		if settings.value(name) != "" {
			return name
		}
	}
	return ""
}
