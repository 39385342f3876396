package reload

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart"
	"cartd/internal/filetest"
)

// TestCatalogueFile: a catalogue is read when it has changed, but not while somebody writes it, and is taken if it is whole.
func TestCatalogueFile(t *testing.T) {
	path := filetest.New(t, filetest.Products("A"))
	synctest.Test(t, func(t *testing.T) { // so that no time passes
		var sold atomic.Pointer[cart.Catalogue]
		w, err := Catalogue(CatalogueSource{File: path}, &sold, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			content string
			age     time.Duration
			prices  int
			says    string
		}{
			{filetest.Products("ABCD"), 0, 1, ""}, // it is being written
			{filetest.Products("ABCD"), time.Hour, 4, ""},
			{filetest.Products("ABC") + "D,,9", time.Hour, 4, "row 5: the file is cut off"},
			{"", time.Hour, 4, "empty"},
			{filetest.Products(""), time.Hour, 4, "no products"},
			{filetest.Products("A"), time.Hour, 4, "less than half"},
			{filetest.Products("A"), time.Minute, 4, "less than half"},
			{filetest.Products("AB"), -time.Hour, 2, ""}, // by the clock of another machine
		} {
			filetest.ReplaceAged(t, path, step.content, step.age)
			for range 2 {
				w.Reload()
				if z := w.Status(); sold.Load().Len() != step.prices || !strings.Contains(z.LastError, step.says) || (z.LastError == "") != (step.says == "") {
					t.Errorf("%q: %d prices, %+v", step.content, sold.Load().Len(), z)
				}
			}
		}
		if z := w.Status(); z.Changes != 2 || z.Failures != 4 {
			t.Errorf("%+v", z)
		}
	})
}
