package reload

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/internal/catalog"
	"cartd/internal/testutil/filetest"
)

// TestCatalogFile checks that a changed products file is applied only if it has settled and is complete.
func TestCatalogFile(t *testing.T) {
	path := filetest.New(t, filetest.Products("A"))
	synctest.Test(t, func(t *testing.T) { // freezes the clock
		var current atomic.Pointer[rules.Catalogue]
		w, err := Catalog(CatalogSource{File: path}, &current, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			content  string
			age      time.Duration
			prices   int
			wantText string
		}{
			{filetest.Products("ABCD"), 0, 1, ""}, // still being written
			{filetest.Products("ABCD"), time.Hour, 4, ""},
			{filetest.Products("ABC") + "D,,9", time.Hour, 4, "row 5: the file is cut off"},
			{"", time.Hour, 4, "empty"},
			{filetest.Products(""), time.Hour, 4, "no products"},
			{filetest.Products("A"), time.Hour, 4, "less than half"},
			{filetest.Products("A"), time.Minute, 4, "less than half"},
			{filetest.Products("AB"), -time.Hour, 2, ""}, // a future time, from another machine's clock
		} {
			filetest.ReplaceAged(t, path, step.content, step.age)
			for range 2 {
				w.Reload()
				if got := w.Status(); current.Load().Len() != step.prices || !strings.Contains(got.LastError, step.wantText) || (got.LastError == "") != (step.wantText == "") {
					t.Errorf("%q: %d prices, %+v", step.content, current.Load().Len(), got)
				}
			}
		}
		if got := w.Status(); got.Changes != 2 || got.Failures != 4 {
			t.Errorf("%+v", got)
		}
	})
}

func TestFallbackCopyHasTheFilesEncoding(t *testing.T) {
	source := CatalogSource{File: filetest.New(t, "sku,price\n\xd7\xe0\xe9,9 EUR\n")}
	if err := source.Encoding.Set("windows-1251"); err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	for _, start := range []string{"with the file", "with its copy"} {
		var current atomic.Pointer[rules.Catalogue]
		w, err := CatalogWithFallback(source, dir, &current, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatalf("%s: %v", start, err)
		}
		if d, _ := current.Load().Find("Чай", "EUR", time.Time{}); d == nil {
			t.Errorf("%s: the product is not sold", start)
		}

		w.SaveCopy()
		filetest.Replace(t, source.File, "")
	}
}

// TestCatalogIsReadWhileItSettles checks that reading overlaps with the settle time, and that a partial upload is never
// applied.
func TestCatalogIsReadWhileItSettles(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		reading, between time.Duration // duration of a read, and interval between writes
		writes, reads    int
		within           time.Duration // maximum time from the last write until it is applied
	}{
		"small":              {0, 0, 1, 1, 1200 * ms},
		"large":              {1300 * ms, 0, 1, 1, 1600 * ms},
		"steady upload":      {1300 * ms, 30 * ms, 20, 1, 1600 * ms},
		"small, with pauses": {0, 910 * ms, 20, 2, 1200 * ms},
		"large, with pauses": {1300 * ms, 910 * ms, 20, 2, 2500 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			source := CatalogSource{File: filetest.New(t, filetest.Products("A")), ShrinkOK: true}
			synctest.Test(t, func(t *testing.T) {
				reads := 0
				f := &catalogFile{CatalogSource: source, current: new(atomic.Pointer[rules.Catalogue]), log: slog.New(slog.DiscardHandler)}
				f.read = func() (*catalog.Report, error) {
					reads++
					defer time.Sleep(c.reading)
					return source.Read()
				}
				awaitChange := func() {
					for range 1000 {
						synctest.Sleep(catalogEvery)
						if summary, _ := f.load(); summary != nil {
							return
						}
					}
				}
				awaitChange()
				for range 2 { // the first upload must not affect the second
					reads = 0
					written := make(chan time.Time, 1)
					go func() {
						time.Sleep(ms) // so that no write coincides with a poll
						for i := range c.writes {
							time.Sleep(c.between)
							filetest.ReplaceAged(t, source.File, filetest.Products("ABCDEFGHIJKLMNOPQRSTU"[:i+2]), 0)
						}
						written <- time.Now()
					}()
					awaitChange()
					used := time.Now()
					took, prices := used.Sub(<-written), f.current.Load().Len()
					if took < settleTime || took > c.within || reads != c.reads || prices != c.writes+1 {
						t.Errorf("%d prices after %v and %d reads", prices, took, reads)
					}
				}
			})
		})
	}
}

func TestChangedReadingIsReported(t *testing.T) {
	const header, toFlags, toCounts = "sku,price,in_stock\nA,1,1\n", "'stock=in_stock'", "'availability=in_stock'"
	for _, mapping := range []string{"", "stock=in_stock"} {
		var log strings.Builder
		source := CatalogSource{File: filetest.New(t, header+"B,1,2\n"), Stock: true, Currency: "EUR"}
		if err := source.Columns.Set(mapping); err != nil {
			t.Fatal(err)
		}
		w, err := Catalog(source, new(atomic.Pointer[rules.Catalogue]), slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct{ row, advice string }{
			{row: "B,1,13\n"},
			{row: "B,6.O0,1\n"}, // rejected
			{row: "B,1,1\n", advice: toFlags},
			{row: "B,10,0\n"},
			{row: "B,1,5\n", advice: toCounts},
		} {
			log.Reset()
			filetest.ReplaceAged(t, source.File, header+step.row, time.Hour)
			w.Reload()
			_, warning, warned := strings.Cut(log.String(), "is now read as")
			want := step.advice != "" && mapping == ""
			wrongAdvice := warned && !strings.Contains(warning, step.advice)
			if warned != want || wrongAdvice {
				t.Errorf("mapping %q, %+v: got the log %q", mapping, step, &log)
			}
		}
	}
}
