package reload

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/internal/testutil/filetest"
)

func TestLiftedLimitsAreReported(t *testing.T) {
	const (
		limited = "sku,price,sales_limit\nSHOE,99,2\nMUG,14,\n"
		emptied = "sku,price,sales_limit\nSHOE,99,\nMUG,14,\n"
	)
	var log strings.Builder
	source := CatalogSource{File: filetest.New(t, limited), Stock: true, Currency: "EUR"}
	w, err := Catalog(source, new(atomic.Pointer[rules.Catalogue]), slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	first := w.Limits().Summary
	for _, step := range []struct {
		content, lifted   string
		warns, sameLimits bool
	}{
		{content: emptied, lifted: "SHOE", warns: true},
		{content: emptied + "CAP,20,\n", lifted: "SHOE"},
		{content: limited + "CAP,20,\n", sameLimits: true},
		{content: strings.Replace(limited, ",2", ",3", 1)},
		{content: "sku,price\nMUG,14\n"},
		{content: emptied, lifted: "SHOE", warns: true},
	} {
		log.Reset()
		filetest.ReplaceAged(t, source.File, step.content, time.Hour)
		w.Reload()
		got, warned := w.Limits(), strings.Contains(log.String(), "lost their sales limit")
		if got.Lifted != step.lifted || warned != step.warns || (got.Summary == first) != step.sameLimits {
			t.Errorf("%+v: got %+v and the log %q", step, got, &log)
		}
	}
}

func TestLimitsOutliveTheirColumn(t *testing.T) {
	const (
		limited  = "sku,price,sales_limit\nSHOE,99,2\nMUG,14,\n"
		exported = "sku,price\nSHOE,98\nMUG,14\n"
	)
	var current atomic.Pointer[rules.Catalogue]
	source := CatalogSource{File: filetest.New(t, limited), Stock: true, Currency: "EUR"}
	w, err := Catalog(source, &current, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}

	for i, step := range []struct {
		content, kept string
		limit         int64 // 0 for none
	}{
		{exported, "SHOE", 2},
		{exported + "CAP,20\n", "SHOE", 2},
		{"sku,price\nMUG,14\nCAP,20\n", "", 0},
		{exported, "SHOE", 2},
		{strings.Replace(limited, ",2", ",5", 1), "", 5},
		{exported, "SHOE", 5},
		{strings.Replace(limited, ",2", ",", 1), "", 0},
		{exported, "", 0},
		{"sku,price,sales_limit,status\nSHOE,99,3,draft\nMUG,14,,active\n", "", 3},
		{"sku,price,status\nSHOE,99,draft\nMUG,14,active\n", "SHOE", 3},
		{"sku,price,sales_limit\nSHOE,99,2 per customer\nMUG,14,\n", "", 0},
		{"sku,price,max_quantity\nSHOE,99,2\nMUG,14,\n", "", 0},
		{limited, "", 2},
		{`[{"sku":"SHOE","price":"99"},{"sku":"MUG","price":"14"}]`, "", 0}, // JSON has no header
	} {
		filetest.ReplaceAged(t, source.File, step.content, time.Hour)
		w.Reload()
		if limit, _ := current.Load().SalesLimit("SHOE"); limit != step.limit || w.Limits().Kept != step.kept {
			t.Errorf("step %d: got the limit %d and %+v, want %+v", i, limit, w.Limits(), step)
		}
	}
}

func TestLimitOfARemovedProduct(t *testing.T) {
	const others = "sku,price,sales_limit\nMUG,14,\nCAP,20,\n"
	for _, keep := range []bool{false, true} {
		var log strings.Builder
		var current atomic.Pointer[rules.Catalogue]
		source := CatalogSource{File: filetest.New(t, others+"SHOE,99,2\n"), Stock: true, Currency: "EUR", KeepLimits: keep}
		w, err := Catalog(source, &current, slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			rows, removed string
			limit, kept   int64 // without and with KeepLimits; 0 for none
			warns         bool
		}{
			{removed: "SHOE", kept: 2, warns: true},
			{rows: "BAG,30,\n", removed: "SHOE", kept: 2},
			{rows: "SHOE,99,5\n", limit: 5, kept: 5},
			{removed: "SHOE", kept: 5, warns: true},
			{rows: "SHOE,99,\n", warns: true},
			{},
		} {
			log.Reset()
			filetest.ReplaceAged(t, source.File, others+step.rows, time.Hour)
			w.Reload()
			want := step.limit
			if keep {
				want = step.kept
			}
			limit, _ := current.Load().SalesLimit("SHOE")
			got, warned := w.Limits(), strings.Contains(log.String(), "skus=SHOE")
			if limit != want || got.Removed != step.removed || warned != step.warns {
				t.Errorf("keep %t, %+v: got the limit %d, %+v and the log %q", keep, step, limit, got, &log)
			}
			if step.limit == 0 && got.Summary != "none" {
				t.Errorf("keep %t, %+v: the summary %q does not describe the file", keep, step, got.Summary)
			}
		}
	}
}
