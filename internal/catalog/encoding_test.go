package catalog

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode/utf32"
)

func savedAs(name, text string) string {
	return must(must(htmlindex.Get(name)).NewEncoder().String(text))
}

func withEncoding(name string) Options {
	o := inEuros
	must(0, o.Encoding.Set(name))
	return o
}

func TestCodePagesMustBeNamed(t *testing.T) {
	for name, word := range map[string]string{
		"windows-1250": "ŁYŻKA", "windows-1251": "Чай", "cp1252": "Käse€", "Shift_JIS": "緑茶", "gbk": "绿茶", "macintosh": "Café",
	} {
		table := "sku,title,price\n" + strings.Repeat("\n", headSize) + word + "," + word + ",9\n"
		object := fmt.Sprintf(`{"sku": %q, "title": %[1]q, "price": 9}`, word)
		want := word + "|9.00 EUR|" + word

		wantError(t, savedAs(name, table), inEuros, fmt.Sprintf(`p.csv: line %d: the file is not UTF-8 text; save it as "CSV UTF-8"`, headSize+2))
		for _, text := range []string{table, object} {
			wantError(t, savedAs(name, text), inEuros, "--products-encoding")
			wantError(t, savedAs(name, text), withEncoding("utf8"), "not UTF-8")
			wantProducts(t, savedAs(name, text), withEncoding(name), want, "")

			// A byte order mark takes precedence.
			wantProducts(t, "\ufeff"+text, withEncoding(name), want, "")
			wantProducts(t, savedAs("utf-16be", "\ufeff"+text), withEncoding(name), want, "")
		}
	}
}

func TestWideEncodingsWithoutAMark(t *testing.T) {
	const table = "sku,title,price\nA,a,9\n"
	for _, saved := range []string{
		savedAs("utf-16le", table), savedAs("utf-16be", table), savedAs("utf-16le", "\n"+table),
		must(utf32.UTF32(utf32.LittleEndian, utf32.UseBOM).NewEncoder().String(table)),
		must(utf32.UTF32(utf32.BigEndian, utf32.UseBOM).NewEncoder().String(table)),
	} {
		wantError(t, saved, inEuros, `save it as "CSV UTF-8"`)
	}
	wantProducts(t, savedAs("utf-16le", table), withEncoding("utf-16le"), "A|9.00 EUR|a", "")
	for _, end := range []string{"\n", "\r"} {
		wantProducts(t, "sku,title,price,notes"+end+"A,a,9,\x00"+end, inEuros, "A|9.00 EUR|a", "")
	}
}

func TestFeedDeclaresItsEncoding(t *testing.T) {
	feed := func(declared, title string) string {
		return `<?xml version="1.0" encoding='` + declared + `'?><rss><item><id>A</id><title>` + title + `</title><price>9</price></item></rss>`
	}
	for name, title := range map[string]string{"ISO-8859-1": "Käse", "windows-1251": "Чай", "Shift_JIS": "緑茶"} {
		want := "A|9.00 EUR|" + title
		wantProducts(t, savedAs(name, feed(name, title)), inEuros, want, "")
		wantProducts(t, "\ufeff"+feed(name, title), inEuros, want, "")
		wantProducts(t, feed(name, title), withEncoding("utf-8"), want, "")
		wantError(t, savedAs(name, feed("UTF-8", title)), inEuros, "not UTF-8")
	}
	for _, name := range []string{"UTF-8", "utf-16", "US-ASCII"} {
		wantProducts(t, feed(name, "Käse"), inEuros, "A|9.00 EUR|Käse", "")
	}
	wantError(t, feed("EBCDIC", "a"), inEuros, `unknown encoding "EBCDIC"`)
}

func TestTextStaysAsWritten(t *testing.T) {
	for _, text := range []string{"IRMÃ®", "GrÃ¼n"} {
		wantProducts(t, own+text+","+text+",9,,\n", inEuros, text+"|9.00 EUR|"+text, "")
	}
}

func TestUndecodedSKUIsNotSold(t *testing.T) {
	o := inEuros
	if err := o.Encoding.Set("shift_jis"); err != nil {
		t.Fatal(err)
	}
	wantProducts(t, "sku,title,price\nA\x85\x40,a,1\n\x82\xa0,b,1\n", o, "あ|1.00 EUR|b", "not valid shift_jis text")
}
