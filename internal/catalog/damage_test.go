package catalog

import (
	"strings"
	"testing"

	"cartd/cart/rules"
)

func TestDamageIsNotANote(t *testing.T) {
	const start = "sku,title,price\nMUG,Mug,14.50\n"
	for row, says := range map[string]string{
		"POT;Pot;6.00":                      "whole product",
		"POT\tPot\t6.00":                    "whole product",
		`"POT,Pot,6.00"`:                    "whole product",
		"POT;Pot;6.00,,":                    "whole product",
		"\x00\x00\x00":                      "damaged",
		"<b>Fatal error</b>: out of memory": "damaged",
		"Fatal error: out of memory":        "damaged",
	} {
		wantError(t, start+row+"\n", inEuros, says)
	}
	for _, row := range []string{`"Mugs, cups, 2031 range"`, "Errors excepted", "< 10 EUR", "\"Kitchen\nand garden\",,"} {
		wantProducts(t, start+row+"\n", inEuros, mug, "is skipped")
	}
}

func TestStrayQuotesRejectTheFile(t *testing.T) {
	const start = "sku,image_url,stock,title,price\nMUG,,,Mug,14.50\n"
	for _, rows := range []string{
		"\"POT,,,Pot,6\nPAN\",,,Pan,70\n",
		"POT,\"https://x.example/pot,,Pot,6\nPAN,https://x.example/pan\",,Pan,70\n",
		"POT,,\"1,Pot,6\nPAN,,2\",Pan,70\n",
		"POT,,,\"Pot,6\n" + strings.Repeat("CUP,,,Cup,3\n", rules.MaxTitle/10) + "PAN,,,Pan 9\",70\n",
	} {
		wantError(t, start+rows, withStock, "contain other rows")
	}
}

func TestSecondTableRejectsTheFile(t *testing.T) {
	const start, end = "sku,title,price,stock\nMUG,Mug,14.50,3\n", "\nPOT,Pot,40,6\n"
	for _, row := range []string{"Code,Name,Weight,Price", "Code,Name,Qty,Cost"} {
		wantError(t, start+row+end, inEuros, "another table")
	}
	for _, row := range []string{"Export,,USD,", ",,Price ($),"} {
		wantError(t, start+row+end, inEuros, "another currency")
	}
}

func TestProductIsNotTakenForAHeader(t *testing.T) {
	const start = "id,title,price,status,country\nMUG,Mug,14.50,,DE\n"
	wantProducts(t, start+"POT,Pot,soon,draft,ID\n", inEuros, mug, "")
	wantProducts(t, start+"POT,Pot,soon,,ID\n", inEuros, mug, `value "soon"`)
}
