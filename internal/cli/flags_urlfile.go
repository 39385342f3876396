package cli

import (
	"fmt"

	"github.com/spf13/pflag"

	"cartd/cart/postgres"
)

const (
	databaseURLFileFlag = databaseURLFlag + "-file"
	ledgerURLFileFlag   = ledgerURLFlag + "-file"
)

// urlFiles holds the flags that name a file with a database URL. readURLFiles copies each file's URL to the flag that it
// stands for, so only code that opens connections needs these.
type urlFiles struct{ database, ledger string }

func (u *urlFiles) flags(f *pflag.FlagSet) {
	u.databaseFlag(f)
	f.StringVar(&u.ledger, ledgerURLFileFlag, "", urlFileUsage(ledgerURLFlag))
}

func (u *urlFiles) databaseFlag(f *pflag.FlagSet) {
	f.StringVar(&u.database, databaseURLFileFlag, "", urlFileUsage(databaseURLFlag))
}

// ofLedger returns the file of the ledger's URL, which is that of the carts if ledgerURL is empty.
func (u *urlFiles) ofLedger(ledgerURL string) string {
	if ledgerURL == "" {
		return u.database
	}
	return u.ledger
}

func urlFileUsage(flag string) string {
	return "file that contains --" + flag + "; its user and password are read again for each new connection"
}

// urlTwins maps each URL flag to its file flag, and the reverse. Either one on the command line overrides the other's
// variable.
var urlTwins = map[string]string{
	databaseURLFlag: databaseURLFileFlag, databaseURLFileFlag: databaseURLFlag,
	ledgerURLFlag: ledgerURLFileFlag, ledgerURLFileFlag: ledgerURLFlag,
}

// readURLFiles sets each URL flag from its file, if one is named.
func readURLFiles(flags *pflag.FlagSet) error {
	for _, flag := range []string{databaseURLFlag, ledgerURLFlag} {
		fileFlag := urlTwins[flag]
		if !flags.Changed(fileFlag) {
			continue
		}
		file := flags.Lookup(fileFlag).Value.String()
		switch {
		case flags.Changed(flag):
			return fmt.Errorf("--%s and --%s contradict each other; set only one of them", flag, fileFlag)
		case file == "":
			return fmt.Errorf("--%s must not be empty", fileFlag)
		}
		url, err := postgres.ReadURLFile(file)
		if err != nil {
			return fmt.Errorf("--%s: %w", fileFlag, err)
		}
		if err := postgres.CheckURL(url); err != nil {
			return fmt.Errorf("--%s: the URL in %s is %w", fileFlag, file, err)
		}
		if err := flags.Set(flag, url); err != nil {
			return err
		}
	}
	return nil
}
