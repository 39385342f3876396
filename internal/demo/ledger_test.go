package demo

import (
	"errors"
	"reflect"
	"testing"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

func TestCutOffRegionReachesNoLedgerMethod(t *testing.T) {
	shared, err := sqlite.Open(t.Context(), t.TempDir(), sqlledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer shared.Close()

	cutOff := true
	l := newLedger(shared, func() bool { return cutOff }, func(rules.ID) {})
	for method := range reflect.TypeFor[checkout.Ledger]().Methods() {
		args := []reflect.Value{reflect.ValueOf(t.Context())}
		for i := 1; i < method.Type.NumIn(); i++ {
			args = append(args, reflect.Zero(method.Type.In(i)))
		}

		if method.Name == "ReminderBody" { // it rejects a malformed id without a query
			args[1] = reflect.ValueOf("cart_abandoned_" + rules.NewID().String())
		}

		call := reflect.ValueOf(l).MethodByName(method.Name).Call
		if method.Type.IsVariadic() {
			args = args[:len(args)-1]
		}
		results := call(args)
		if err, _ := results[len(results)-1].Interface().(error); !errors.Is(err, errCutOff) {
			t.Errorf("%s: got %v, want %v", method.Name, err, errCutOff)
		}
	}

	cutOff = false
	ledgertest.Shop{TB: t, Ledger: l}.Buy(ledgertest.Fresh(""))
}
