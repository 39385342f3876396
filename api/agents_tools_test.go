package api

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

func TestMCPToolsExplainThemselves(t *testing.T) {
	m := openTeaShop(t)
	listed := m.raw("POST", ucpBase+"/mcp", `{"jsonrpc":"2.0","id":1,"method":"tools/list"}`).wantContains("https://agent.example/profile")
	var list struct {
		Result struct {
			Tools []struct {
				Name, Description string
				Annotations       struct{ ReadOnlyHint bool }
			}
		}
	}
	if err := json.Unmarshal(listed.body, &list); err != nil {
		t.Fatal(err)
	}
	var readOnly []string
	for _, tool := range list.Result.Tools {
		if !strings.Contains(tool.Description, "minor units") {
			t.Errorf("%s does not explain its amounts", tool.Name)
		}
		if tool.Annotations.ReadOnlyHint {
			readOnly = append(readOnly, tool.Name)
		}
	}
	if got := strings.Join(readOnly, " "); got != "get_cart search_catalog lookup_catalog get_product" {
		t.Errorf("got the read-only tools %q", got)
	}
	m.tool("search_catalog", `"catalog":{"query":"mugs","filters":{"a":1}}`, "").wantContains("no_results", "filters_ignored")
	m.tool("search_catalog", `"catalog":{"query":"mug"}`, "").wantOmits("messages")
}

func TestAgentQuantitiesCountItems(t *testing.T) {
	m := openTeaShop(t)
	mugsIn := func(unit string) string { return `{"item":{"id":"mug","quantity_unit":` + unit + `},"quantity":2}` }
	for _, line := range []string{
		mugsIn(`{"unit":"GRM","display_text":"g"}`), mugsIn(`{"display_text":"g"}`), mugsIn(`{"code":"GRM"}`), mugsIn(`"kg"`),
		mugsIn(`"Gramm"`), mugsIn(`{"unit":"grams"}`), mugsIn(`"fl. oz"`),
		mugsIn(`{"unit":"C62","scale":1}`), `{"item":{"id":"mug"},"quantity":2,"quantity_unit":{"unit":"GRM"}}`,
	} {
		m.tool("create_cart", `"cart":{"line_items":[`+line+`]}`, "").wantContains("whole items").wantOmits("continue_url")
		a := m.agent().create("mug=1")
		m.raw("PUT", a.path(), `{"line_items":[`+line+`,{"item":{"id":"tea"},"quantity":3}]}`).
			wantContains("whole items", `"quantity":1`, `"quantity":3`).wantOmits(`"quantity":2`)
	}
	for _, unit := range []string{
		`{"unit":"C62","display_text":"Stück","scale":0}`, `{"unit":"EA"}`, `"pieces"`,
		`{"unit":"PR"}`, `"bottle"`, `{"display_text":"Stück"}`, `{"name":"each","value":1}`, `{}`, `null`,
	} {
		a := m.agent().create("mug=1")
		m.raw("PUT", a.path(), `{"line_items":[`+mugsIn(unit)+`]}`, "Idempotency-Key", "k").wantContains(`"quantity":2`)
		a.update("mug=2", "Idempotency-Key", "k").want(http.StatusOK) // the unit is not part of the request's digest
	}
}
