package status

import (
	"strings"
	"testing"

	"cartd/gossip/replication"
)

func otherLedgerIn(doc *Document, region string) {
	doc.Checkout = &Checkout{Refusal: "the nodes use different ledgers: 0a1b2c3d here, 4e5f6a7b at 10.1.0.1:7946 in " + region}
}

func otherKeyIn(doc *Document, region string) {
	doc.Customers = &Customers{Refusal: "this node's customer key 0a1b differs from the key in use: 4e5f at 10.1.0.1:7946 in " + region}
}

func quoteURLIn(doc *Document, region string) {
	doc.Pricing = &Pricing{Mismatch: "this node lacks --quote-url, which 10.1.0.1:7946 in " + region + " has"}
}

// unwrappedSummary returns the summary of three nodes with the same status, on one line.
func unwrappedSummary(doc *Document) string {
	readings := []Reading{{Address: "a", Status: doc}, {Address: "b", Status: doc}, {Address: "c", Status: doc}}
	var text strings.Builder
	WriteSummary(&text, readings, readings)
	return strings.Join(strings.Fields(text.String()), " ")
}

func TestAbsentRegionBlocksRequests(t *testing.T) {
	const (
		region = "australia-southeast1"
		advice = " blocked by the last known settings of " + region + "; reconnect it, or correct the setting; if it is stopped for good, "
		check  = "make sure that this node's ledger has the sales of all regions, then "
		forget = "run cartd regions forget " + region
	)
	for want, block := range map[string]func(*Document, string){
		"checkouts are" + advice + check + forget:    otherLedgerIn,
		"customers' carts are" + advice + forget:     otherKeyIn,
		"quotes and checkouts are" + advice + forget: quoteURLIn,
		"customers' carts, quotes and checkouts are" + advice + check + forget: func(doc *Document, region string) {
			otherLedgerIn(doc, region)
			otherKeyIn(doc, region)
			quoteURLIn(doc, region)
		},
		"reconnect " + region + "; if one is stopped for good, " + check + forget: func(doc *Document, _ string) {
			doc.Checkout = &Checkout{Uncompared: true}
		},
	} {
		running := healthy()
		stopped := cutOff(regions(running))
		stopped.Region = region
		stopped.Unfilled = 4096

		restarted := healthy()
		restarted.RecalledRegions = []string{region}
		restarted.WANSeeds = 1

		for _, doc := range []*Document{running, restarted} {
			block(doc, region)
			got := unwrappedSummary(doc)
			if !strings.Contains(got, want) {
				t.Errorf("got %s\nwant %s", got, want)
			}

			lacksCheck := strings.Count(got, forget) > strings.Count(got, check)
			if strings.Contains(want, check) && lacksCheck {
				t.Errorf("another finding omits the check of the ledger: %s", got)
			}
		}
	}
}

func TestLedgerIsCheckedBeforeRunningAlone(t *testing.T) {
	doc := healthy()
	doc.AwaitsRegions = true
	doc.Checkout = &Checkout{Uncompared: true}

	const want = "if no other region will come back, " + checkSales + ", then restart without --join-wan"
	if got := unwrappedSummary(doc); !strings.Contains(got, want) {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestOnlyABlockingRegionIsToBeForgotten(t *testing.T) {
	for name, change := range map[string]func(*Document){
		"correct region is stopped": func(doc *Document) { cutOff(regions(doc)); doc.Checkout = new(Checkout) },
		"region is reachable":       func(doc *Document) { regions(doc); otherLedgerIn(doc, "us") },
		"peer differs":              func(doc *Document) { cutOff(regions(doc)); otherKeyIn(doc, "eu") },
		"similar name":              func(doc *Document) { cutOff(regions(doc)); quoteURLIn(doc, "us-west") },
		"a peer is awaited": func(doc *Document) {
			cutOff(regions(doc))
			doc.Links[0].Up = false
			doc.Checkout = &Checkout{Uncompared: true}
		},
		"ledger is down": func(doc *Document) {
			cutOff(regions(doc))
			doc.Checkout = &Checkout{Uncompared: true, LastError: "EOF"}
		},
	} {
		doc := healthy()
		change(doc)
		if got := unwrappedSummary(doc); strings.Contains(got, "forget") {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestRecalledEndpointAddsOnlyANote(t *testing.T) {
	doc := healthy()
	doc.RecalledRegions = []string{"us"}
	doc.Wire = replication.MaxWire
	quoteURLIn(doc, "us")

	if found := Judge(doc); worst(found) != OK {
		t.Errorf("got %v, want only notes", found)
	}
}

func TestCheckoutWaitsForPeer(t *testing.T) {
	const finding = "checkout is unavailable until all nodes of this region have reported their ledger; restore the connection to 10.0.0.2:7946"
	for name, test := range map[string]struct {
		change func(*Document)
		want   bool
	}{
		"unlinked member":    {func(doc *Document) { doc.Links[0].Up = false }, true},
		"node already sells": {func(doc *Document) { doc.Links[0].Up = false; doc.Checkout.Uncompared = false }, false},
		"just linked":        {func(*Document) {}, false},
		"peer has left":      {func(doc *Document) { lose(doc, 1) }, false},
		"peer has restarted": {func(doc *Document) { doc.Links[0].Up = false; doc.Members[1].Name = "10.0.0.2:7946/c3" }, false},
	} {
		doc := healthy()
		doc.Checkout = &Checkout{Uncompared: true}
		test.change(doc)

		if got := unwrappedSummary(doc); strings.Contains(got, finding) != test.want {
			t.Errorf("%s: got %s\nwant the finding: %t", name, got, test.want)
		}
	}
}
