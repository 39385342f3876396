package mutation

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/overlay"
)

// fault is a statement to insert before an anchor, with the check of a simulation that must catch it.
type fault struct{ name, file, before, statement, foundBy string }

// checkoutFaults are the faults for the checkout simulation.
var checkoutFaults = []fault{
	{"keys without operation ids", "cart/rules/claim.go", "return func(d crdt.Dot) []SaleKey", "clear(records)", "sold-twice"},
	{"keys without the sale number", "cart/checkout/close.go", "var soldBy ID", "sale.Turns = nil", "sold-both"},
	{"keys without the sale numbers of guest carts", "cart/checkout/open.go", "slices.SortFunc(carts,", "carts = []rules.ID{id}", "sold-both"},
	{
		"a cart cleared of more than was seen", "cart/rules/claim.go", "d := event.Cancel(s, live)",
		"live = event.Clear(s).Cancelled", "vanished",
	},
	{"a payment that reserves no cart", "cart/checkout/payment.go", "var result Reserved", "sale.Turns = nil", "both-pending"},
	{"a shopper who cancels during a payment", "cart/checkout/close.go", "mayCancel := a.Trusted", "a.Trusted = true", "refused"},
	{
		"a sale that ignores reservations", "cart/checkout/harness_ledger_test.go", "blocked = l.blocker(s)",
		"s.Now = s.Now.Add(checkout.Retention)", "refused",
	},
	{ // the ledger implements the outbox, so this fault goes into the simulation's ledger
		"an outbox written after the commit", "cart/checkout/harness_ledger_test.go", "l.change(r, checkout.Completed)",
		`defer func(before []event) { l.outbox = before }(l.outbox)
		afterwards = func() { l.outbox = append(l.outbox, event{s.ID, checkout.Completed}) }`, "outbox",
	},
}

// priceFaults are like checkoutFaults, for the price simulation.
var priceFaults = []fault{
	{
		"a stale listing in a checkout", "cart/lookups.go", "if l.forQuote && item.freshness == Stale {",
		"if l.forQuote && item.freshness == Stale { item.freshness = Fresh }", "price",
	},
	{"a withdrawn product in a checkout", "cart/quote/opening.go", "switch {\n\tcase check.Unanswered:", "check.NotForSale = nil", "price"},
	{
		"adjustments for the cart instead of the offer", "cart/quote/opening.go", "shopCtx, cancel := s.shopContext(ctx)",
		"offer = new(rules.View); offer.Read(o.request.id, state, s.carts.Limits())", "total",
	},
	{
		"repricing by setting the quantity", "cart/rules/reprice.go", "p := catalogs.product(CurrencyOf(s), l.Key)",
		"if len(d.Lines) == 0 { d = event.Assign(s, l.Key, checked.Quantity) }", "repricing",
	},
}

// holdFaults are like checkoutFaults, for the model check of holds.
var holdFaults = []fault{
	{"a limit that only a read checks", "cart/checkout/sqlledger/holds.go", "holdArgs := ", `checked = ""`, "oversold"},
	{"a failed attempt that keeps its holds", "cart/checkout/sqlledger/holds.go", `t.add(Args{"ids": list(ids)}, changeCounters`, "ids = nil", "miscounted"},
	{"a refunded payment that can buy later", "cart/checkout/holds.go", "if attempt == 0 ||", "attempt = 0", "refused"},
}

// selectionFaults are like checkoutFaults, for the simulation of partial purchases.
var selectionFaults = []fault{
	{"a partial sale that claims all lines", "cart/rules/offer.go", "claim.Lines = v.Selection", "claim = claimOf(seen)", "vanished"},
	{"a partial sale without keys", "cart/rules/offer.go", "claim.Lines = v.Selection", "if v.Selection != nil { claim.Keys = nil }", "sold-twice"},
}

// selectionModelFaults are like checkoutFaults, for the model check of selections.
var selectionModelFaults = []fault{
	{"a partial sale that clears all lines", "cart/rules/offer.go", "claim.Lines = v.Selection", "claim.Dots = claimOf(seen).Dots", "oracle"},
	{"an ignored selection", "cart/checkout/open.go", "d.Selected = ", "d.view.Selection = nil", "unseen"},
}

// plantFaults returns the sources with the faults planted. The variable FAULT selects the active one.
func plantFaults(t *testing.T, faults []fault) *overlay.Overlay {
	o := overlay.New(t)
	const importOS = `import (planted "os"`
	for _, f := range faults {
		if source := o.Source(f.file); !strings.Contains(source, importOS) {
			o.Set(f.file, strings.Replace(source, "import (", importOS, 1))
		}
		o.InsertBefore(f.file, f.before, fmt.Sprintf("if planted.Getenv(\"FAULT\") == %q { %s }\n", f.name, f.statement))
	}
	return o
}

func plantCheckoutFaults(t *testing.T) *overlay.Overlay {
	o := plantFaults(t, slices.Concat(checkoutFaults, priceFaults, holdFaults, selectionFaults, selectionModelFaults))
	o.InsertBefore("cart/checkout/harness_ledger_test.go", `r, err := l.withRow(ctx, "Sell"`,
		`var afterwards func(); defer func() { if afterwards != nil { l.send(ctx, "", afterwards) } }();`)
	return o
}

// TestFaultsFitTheSources fails without building anything if the code that a fault is planted in has changed.
func TestFaultsFitTheSources(t *testing.T) { plantCheckoutFaults(t) }

func TestPlantedFaults(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	binary := plantCheckoutFaults(t).BuildTest("cart/checkout", "e2e")
	expectFound(t, binary, "TestSimulation", checkoutFaults)
	expectFound(t, binary, "TestPriceSimulation", priceFaults)
	expectFound(t, binary, "TestSelectionSimulation", selectionFaults)
	expectFoundByModel(t, binary, "TestModelOfHolds", holdFaults)
	expectFoundByModel(t, binary, "TestModelOfSelections", selectionModelFaults)
}

// expectFoundByModel runs the model check in binary with each fault, which the fault's own check must find.
func expectFoundByModel(t *testing.T, binary, test string, faults []fault) {
	for _, f := range faults {
		run := exec.Command(binary, "-test.run=^"+test+"$")
		run.Env = append(os.Environ(), "TEST_SIZE=small", "FAULT="+f.name)
		if out, _ := run.CombinedOutput(); !strings.Contains(string(out), ": "+f.foundBy+": ") {
			t.Errorf("%s: not found by %s:\n%s", f.name, f.foundBy, out)
		}
	}
}

// expectFound runs the simulation test in binary with each fault, until the fault's own check finds it. A run ends at the
// first failing seed, so a seed in which another check fails first is skipped in the next run.
func expectFound(t *testing.T, binary, test string, faults []fault) {
	const maxRuns = 10
	failure := regexp.MustCompile(`FAIL: ` + test + `/(\d+) .*\n[^:\n]*:\d+: (.*)`)
	for _, f := range faults {
		skipped := []string{"0"}
		for {
			run := exec.Command(binary, "-test.run=^"+test+"$", "-test.skip=^"+test+"$/^("+strings.Join(skipped, "|")+")$", "-seeds=3000")
			run.Env = append(os.Environ(), "TEST_SIZE=small", "FAULT="+f.name)
			out, err := run.CombinedOutput()
			found := failure.FindStringSubmatch(string(out))
			if found != nil && strings.HasPrefix(found[2], f.foundBy+": ") {
				t.Logf("%s: seed %s: %s", f.name, found[1], found[2])
				break
			}
			if err == nil || found == nil || len(skipped) == maxRuns {
				t.Errorf("%s: not found by %s:\n%s", f.name, f.foundBy, out)
				break
			}
			skipped = append(skipped, found[1])
		}
	}
}
