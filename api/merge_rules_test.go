package api

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil"
)

// The tests in this file follow the tables of docs/merge-rules.md.

// quantityRow matches a row of the page such as "| set 5 ‖ set 3 | 5 or 3 |".
var quantityRow = regexp.MustCompile(`(?m)^\| ((?:add \d|set \d|decrement \d|remove|clear| ‖ |, )+) \| (\d(?: or \d)?) \|`)

func TestMergeRulesOfQuantities(t *testing.T) {
	rows := quantityRow.FindAllStringSubmatch(testutil.ReadFile(t, "docs/merge-rules.md"), -1)
	if len(rows) < 13 {
		t.Fatalf("found %d rows about quantities, want at least 13", len(rows))
	}

	r := openRegions(t)
	for _, row := range rows {
		for operations := range strings.SplitSeq(row[1], ", ") {
			r.testQuantities(t, operations, strings.Split(row[2], " or "))
		}
	}
}

// testQuantities checks one row. results has one quantity, or one for each operation if the later operation wins.
func (r regions) testQuantities(t *testing.T, operations string, results []string) {
	var writes []deviceWrite
	for operation := range strings.SplitSeq(operations, " ‖ ") {
		writes = append(writes, changing(operation))
	}

	for _, batched := range []bool{false, true} {
		r.eachArrival(t, fmt.Sprintf("%s,batched=%t", operations, batched), len(writes), func(_ *testing.T, d device, a arrivals) {
			d.batched = batched
			responses := r.deliver(d, a, writes...)

			for i, response := range responses {
				if !batched && findsNoLine(strings.Split(operations, " ‖ "), a, i) {
					response.want(404)
				} else {
					response.want(200)
				}
			}

			// The cases are those under "When the order of arrival matters".
			want := results[a.last()%len(results)]
			switch operations {
			case "set 5 ‖ remove":
				if responses[0].status == 404 {
					want = "0"
				}
			case "decrement 1 ‖ remove ‖ add 1":
				const decrement, remove, add = 0, 1, 2
				addFollowsBoth := a.follows(add, decrement) && a.follows(add, remove)
				if a.follows(decrement, remove) || addFollowsBoth {
					want = "1"
				}
			}
			r.wantCart(d, strings.TrimPrefix(want+"A@100 OLD", "0A@100 "))
		})
	}
}

// findsNoLine reports whether operation i names the line in its path, and reaches a node that has removed it.
func findsNoLine(operations []string, a arrivals, i int) bool {
	if operations[i] == "clear" || strings.HasPrefix(operations[i], "add") {
		return false
	}

	var removed, added bool
	for earlier, operation := range operations {
		if a.follows(i, earlier) {
			removed = removed || operation == "remove" || operation == "clear"
			added = added || strings.HasPrefix(operation, "add")
		}
	}
	return removed && !added
}

func TestMergeRulesOfLargeDecrements(t *testing.T) {
	r := openRegions(t)
	r.eachArrival(t, "set 5 ‖ decrement 9", 2, func(_ *testing.T, d device, a arrivals) {
		r.deliver(d, a, changing("set 5"), changing("decrement 9"))
		switch {
		case a.follows(1, 0):
			r.wantCart(d, "1A@100 OLD")
		case a.follows(0, 1):
			r.wantCart(d, "OLD") // the set gets 404
		case d.keyed:
			r.wantCart(d, "3A@100 OLD")
		default:
			r.wantCart(d, "5A@100 OLD")
		}
	})
}

func TestMergeRulesOfRetries(t *testing.T) {
	add := func(d device) response {
		d.key = "add"
		return d.change("add 1").want(200)
	}
	addAndRemove := func(d device) response {
		d.seen = add(d).header.Get("Cart-Context")
		return d.change("remove").want(200)
	}

	r := openRegions(t)
	for want, other := range map[string]deviceWrite{"3A@100 OLD": add, "OLD": addAndRemove} {
		r.eachArrival(t, want, 2, func(_ *testing.T, d device, a arrivals) {
			r.deliver(d, a, add, other)
			r.wantCart(d, want)
		})
	}
}

func TestMergeRulesOfFieldsAndPrices(t *testing.T) {
	testutil.SkipUnlessLong(t)
	const (
		start        = "2A@100 OLD "
		bonn, inLyon = `{"city":"Bonn","country":"DE"}`, `{"country":"FR","postal_code":"69001"}`
	)
	putCode := sending("PUT", "/discount-codes/OLD", "")
	field := func(name, value string) deviceWrite { return patching(fmt.Sprintf(`{%q:%s}`, name, value)) }

	r := openRegions(t)
	for name, row := range map[string]struct {
		first, second deviceWrite
		want          []string // one result, or one for each write if the later write wins
	}{
		"put and delete a code": {putCode, sending("DELETE", "/discount-codes/OLD", ""), []string{"2A@100 OLD"}},
		"put a code twice":      {putCode, putCode, []string{"2A@100 OLD"}},
		"notes":                 {field("note", `"x"`), field("note", `"y"`), []string{start + "note=x", start + "note=y"}},
		"emails":                {field("email", `"x@a.de"`), field("email", `"y@a.de"`), []string{start + "email=x@a.de", start + "email=y@a.de"}},
		"shipping options":      {field("shipping_option", `"x"`), field("shipping_option", `"y"`), []string{start + "option=x", start + "option=y"}},
		"addresses":             {field("shipping_address", bonn), field("shipping_address", inLyon), []string{start + bonn, start + inLyon}},
		"one metadata key":      {field("metadata", `{"a":"x"}`), field("metadata", `{"a":"y"}`), []string{start + "a=x", start + "a=y"}},
		"two metadata keys":     {field("metadata", `{"a":"x"}`), field("metadata", `{"b":"y"}`), []string{start + "a=x b=y"}},
		"erasure and add":       {sending("DELETE", "", ""), changing("add 1"), []string{"404"}},
		"erasure and note":      {sending("DELETE", "", ""), field("note", `"x"`), []string{"404"}},

		"adds at two prices":   {addingAt(70, false), addingAt(80, false), []string{"4A@70 OLD", "4A@80 OLD"}},
		"price and remove":     {pricing(70, false), changing("remove"), []string{"OLD"}},
		"repricing and remove": {repricing(120), changing("remove"), []string{"OLD"}},
		"repricing and price":  {repricing(120), pricing(70, false), []string{"2A@70 OLD"}},
		"adjustable and fixed": {pricing(70, true), pricing(80, false), []string{"2A@70 adjustable OLD", "2A@80 OLD"}},
	} {
		r.eachArrival(t, name, 2, func(_ *testing.T, d device, a arrivals) {
			r.deliver(d, a, row.first, row.second)
			r.wantCart(d, row.want[a.last()%len(row.want)])
		})
	}
}

func TestMergeRulesOfRepricing(t *testing.T) {
	r := openRegions(t)
	for units, other := range map[string]deviceWrite{"3A": changing("add 1"), "5A": changing("set 5"), "2A": repricing(110)} {
		r.eachArrival(t, units, 2, func(_ *testing.T, d device, a arrivals) {
			r.deliver(d, a, repricing(120), other)
			r.wantCart(d, units+"@100 OLD", units+"@110 OLD", units+"@120 OLD")

			repricing(120)(d).want(200)
			r.exchange(d)
			r.wantCart(d, units+"@120 OLD")
		})
	}
}

func TestMergeRulesOfTokens(t *testing.T) {
	issue := func(d device) response { return d.asBackEnd().send("POST", "/tokens", "") }

	r := openRegions(t)
	r.eachArrival(t, "two tokens", 2, func(_ *testing.T, d device, a arrivals) {
		for _, response := range r.deliver(d, a, issue, issue) {
			var issued client.IssuedToken
			response.want(201).decode(&issued)
			d.credentials = []string{"Cart-Token", issued.Token}
			r.wantCart(d, "2A@100 OLD")
		}
	})
}

func TestMergeRulesWithoutAContext(t *testing.T) {
	r := openRegions(t)
	for operation, want := range map[string]struct{ afterAdd, otherwise string }{
		"remove": {"OLD", "1A@100 OLD"},
		"clear":  {"OLD", "1A@100 OLD"},
		"set 5":  {"5A@100 OLD", "6A@100 OLD"},
	} {
		r.eachArrival(t, operation, 2, func(_ *testing.T, d device, a arrivals) {
			d.seen = ""
			r.deliver(d, a, changing("add 1"), changing(operation))
			if a.follows(1, 0) {
				r.wantCart(d, want.afterAdd)
			} else {
				r.wantCart(d, want.otherwise)
			}
		})
	}
}

func TestMergeRulesAtANodeThatIsBehind(t *testing.T) {
	r := openRegions(t)
	d := r.newCart(true)
	d.seen = d.change("add 1").header.Get("Cart-Context")

	behind := d.via(r[1])
	behind.read().wantProblem(503, "context-unavailable", "")
	behind.change("remove").wantProblem(503, "context-unavailable", "")

	behind.seen = ""
	if got := behind.read().summary(); got != "2A@100 OLD" {
		t.Errorf("without a context, got %q, want the node's older state", got)
	}

	r.exchange(d)
	r.wantCart(d, "3A@100 OLD")
}

func TestMergeRulesOfPricesAtLogin(t *testing.T) {
	testutil.SkipUnlessLong(t)
	listedAt := func(amount int64) deviceWrite {
		return func(d device) response {
			d.at.sell(map[string]int64{"A": amount})
			return d.send("POST", lineItemsPath, `{"sku":"A"}`)
		}
	}

	r := openRegions(t)
	for name, row := range map[string]struct {
		adds []deviceWrite
		want []string // one result, or one for each add if the later add wins
	}{
		"catalog and catalog":       {[]deviceWrite{listedAt(110), listedAt(120)}, []string{"2A@130"}},
		"adjustable and catalog":    {[]deviceWrite{addingAt(70, true), listedAt(120)}, []string{"2A@70 adjustable"}},
		"adjustable and fixed":      {[]deviceWrite{addingAt(70, true), addingAt(80, false)}, []string{"2A@70 adjustable"}},
		"fixed and catalog":         {[]deviceWrite{addingAt(70, false), listedAt(120)}, []string{"2A@130"}},
		"fixed and fixed":           {[]deviceWrite{addingAt(70, false), addingAt(80, false)}, []string{"2A@70", "2A@80"}},
		"adjustable and adjustable": {[]deviceWrite{addingAt(70, true), addingAt(80, true)}, []string{"2A@70 adjustable", "2A@80 adjustable"}},
	} {
		for ofGuest := range row.adds {
			r.eachArrival(t, fmt.Sprintf("%s,guest=%d", name, ofGuest), 2, func(_ *testing.T, guest device, a arrivals) {
				guest.change("clear").want(200)
				r.exchange(guest)
				customer := device{at: r[a.node(1-ofGuest)], keyed: guest.keyed}
				customer.credentials = as(rand.Text())
				customer.ID = customer.at.do("GET", myCart, "", customer.credentials...).want(200).cart().ID
				customer.path = cartsPath + customer.ID
				customer.send("PUT", "/discount-codes/OLD", "").want(200)

				for _, i := range a.order {
					r.tick()
					if i == ofGuest {
						row.adds[i](guest.via(r[a.node(i)])).want(200)
					} else {
						row.adds[i](customer).want(200)
					}
				}
				r.exchange(guest)

				customer.at.sell(map[string]int64{"A": 130})
				customer.at.merge(guest.created, customer.credentials...).want(200)
				r.exchange(customer)
				r.wantCart(customer, row.want[a.last()%len(row.want)]+" OLD")
			})
		}
	}
}
