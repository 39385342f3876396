package xlsx

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
)

const testLimit = 4 << 20

// pack returns a workbook with one sheet. parts replaces or adds whole parts.
func pack(t testing.TB, rows, shared string, parts map[string]string) []byte {
	t.Helper()
	all := map[string]string{
		"xl/workbook.xml": `<workbook xmlns:r="r"><sheets><sheet name="S" r:id="a"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels": `<Relationships><Relationship Id="a" Type="x/worksheet" Target="s.xml"/>` +
			`<Relationship Id="b" Type="x/sharedStrings" Target="/xl/t.xml"/><Relationship Id="c" Type="x/styles" Target="f.xml"/></Relationships>`,
		"xl/s.xml": `<?xml version="1.0"?><worksheet><sheetData>` + rows + `</sheetData></worksheet>`,
		"xl/t.xml": `<sst ` + mainSpace + ` count="99999999999">` + shared + `</sst>`,
		"xl/f.xml": `<styleSheet><cellXfs><xf/><xf numFmtId="14"/><xf numFmtId="1"/></cellXfs></styleSheet>`,
	}
	maps.Copy(all, parts)
	var file bytes.Buffer
	w := zip.NewWriter(&file)
	for name, content := range all {
		part, err := w.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
		if err == nil {
			_, err = io.WriteString(part, content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func read(file []byte) (string, error) {
	sheets, err := Read(bytes.NewReader(file), int64(len(file)), testLimit, "")
	if err != nil {
		return "", err
	}
	return string(sheets[0].CSV), nil
}

const (
	someRows = `<row r="1"><c r="A1" t="s"><v>1</v></c><c r="C1" t="b"><v>1</v></c><c r="XFD1" s="2"/></row><!-- <row> -->` +
		`<row r="3"><c s="2"><v>38.899999999999999</v></c><c s="1"><v>47649</v></c><c s="1" t="inlineStr"><is><t><![CDATA[<a>]]></t></is></c></row>` +
		`<row><c t="e"><f>1/0</f><v>#DIV/0!</v></c></row>`
	someStrings = `<si><t>unused</t></si><si><r><t>a,</t></r><r><t>_x0062_</t></r><rPh><t>reading</t></rPh></si>`
)

func TestRead(t *testing.T) {
	const want = "\"a,b\",,TRUE\n\n38.9,2030-06-15,<a>\n#DIV/0!\n"
	image := map[string]string{"xl/media/a.png": strings.Repeat("x", testLimit)}
	if got, err := read(pack(t, someRows, someStrings, image)); got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	mac := map[string]string{"xl/workbook.xml": `<workbook><workbookPr date1904="1"/><sheets><sheet name="S" id="a"/></sheets></workbook>`}
	if got, err := read(pack(t, someRows, someStrings, mac)); !strings.Contains(got, "2034-06-16") {
		t.Errorf("with dates from 1904: got %q, %v", got, err)
	}
}

func TestRejectedWorkbooks(t *testing.T) {
	repeat := strings.Repeat
	const cell = `<c t="s"><v>0</v></c>`
	long := "<si><t>" + repeat("x", 1<<16) + "</t></si>"
	for name, c := range map[string]struct {
		rows, shared string
		parts        map[string]string
		says         string
	}{
		"large part":        {rows: repeat(" ", testLimit), says: "larger than 4 MiB after decompression"},
		"long text":         {rows: "<row><c><v>" + repeat("x", maxToken) + "</v></c></row>", says: "too much text"},
		"repeated string":   {rows: repeat("<row>"+cell+"</row>", 40), shared: long, says: "more than 2 MiB of text"},
		"repeated in a row": {rows: "<row>" + repeat(cell, 2000) + "</row>", shared: long, says: "more than 2 MiB of text"},
		"sparse cells":      {rows: repeat(`<row><c r="XFD1"><v>1</v></c></row>`, 200), says: "more than 2 MiB of text"},
		"distant column":    {rows: `<row><c r="ZZZZZZZ1"><v>1</v></c></row>`, says: "damaged"},
		"distant row":       {rows: `<row r="2000000000"/>`, says: "too many cells"},
		"repeated row":      {rows: `<row r="1"/><row r="1"/>`, says: "out of order"},
		"nested row":        {rows: `<row><row/></row>`, says: "out of order"},
		"stray cell":        {rows: `<row/>` + cell, says: "outside a row"},
		"deep nesting":      {rows: repeat(`<a b="/>"><!-- </a> -->`, maxDepth), says: "too many cells"},
		"many attributes":   {rows: "<row" + repeat(` a=""`, maxAttributes+1) + "/>", says: "too many cells"},
		"missing string":    {rows: "<row>" + cell + "</row>", says: "missing string"},
		"repeated cell":     {rows: `<row><c r="A1"/><c r="A1"/></row>`, says: "out of order"},
		"many styles":       {parts: map[string]string{"xl/f.xml": "<s>" + repeat("<xf/>", 600_000) + "</s>"}, says: "too many cells"},
		"malformed row":     {rows: `<row><c><v>1</v></c></row><row><c><v>R & B</v></c></row>`, says: "malformed XML"},
		"malformed string":  {shared: "<si><t>R & B</t></si>", says: "damaged"},
		"unfinished sheet":  {parts: map[string]string{"xl/s.xml": "<worksheet><sheetData><row><c><v>1</v></c></row>"}, says: "malformed XML"},
		"other encoding":    {parts: map[string]string{"xl/s.xml": `<?xml version="1.0" encoding="latin1"?><a><row/></a>`}, says: "malformed XML"},
		"entities":          {parts: map[string]string{"xl/s.xml": `<!DOCTYPE a [<!ENTITY b "c">]><a/>`}, says: "malformed XML"},
		"no sheet":          {parts: map[string]string{"xl/workbook.xml": "<workbook/>"}, says: "no visible sheet"},
	} {
		if got, err := read(pack(t, c.rows, c.shared, c.parts)); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %.50q, %v; want an error containing %q", name, got, err, c.says)
		}
	}
	parts := map[string]string{}
	for i := range 100 {
		parts[fmt.Sprint(i, repeat("x", maxDirectory/100))] = ""
	}
	if _, err := read(pack(t, "", "", parts)); err == nil || !strings.Contains(err.Error(), "too many parts") {
		t.Errorf("got %v, want an error about the parts", err)
	}
	changed := bytes.Replace(pack(t, someRows, someStrings, nil), []byte("38.8"), []byte("18.8"), 1)
	if _, err := read(changed); err == nil || !strings.Contains(err.Error(), "checksum") {
		t.Errorf("got %v, want an error about the checksum", err)
	}
}

// FuzzParts mutates the XML, which a checksum protects from changes to the whole file.
func FuzzParts(f *testing.F) {
	f.Add(someRows, someStrings, `<numFmts><numFmt numFmtId="164" formatCode="000"/></numFmts><cellXfs><xf/><xf numFmtId="22"/><xf numFmtId="164"/></cellXfs>`)
	f.Fuzz(func(t *testing.T, rows, shared, styles string) {
		if text, _ := read(pack(t, rows, shared, map[string]string{"xl/f.xml": "<s>" + styles + "</s>"})); len(text) > testLimit {
			t.Errorf("got %d bytes of text", len(text))
		}
	})
}

func TestFormulaResults(t *testing.T) {
	for cell, uncalculated := range map[string]struct{ saved, stale bool }{
		`<c><f>10*1.2</f><v>12</v></c>`:   {false, false},
		`<c><f>1/2</f><v>0.5</v></c>`:     {false, false},
		`<c><v>0</v></c>`:                 {false, false},
		`<c t="s"><f>B1</f><v>0</v></c>`:  {false, false},
		`<c><f>B1</f><v>0</v></c>`:        {false, true},
		`<c t="str"><f>B1</f><v></v></c>`: {false, false},

		`<c><f>B1</f><v>0</v></c><c><f>1+1</f><v>2</v></c>`: {false, false},

		`<c><f>B1</f><v></v></c>`:          {true, true},
		`<c s="1"><f t="shared"/><v/></c>`: {true, true},
		`<c t="str"><f>B1</f></c>`:         {true, true},
	} {
		for flag, want := range map[string]bool{"0": uncalculated.saved, "1": uncalculated.stale} {
			file := pack(t, `<row r="2"><c/>`+cell+`<c/></row>`, someStrings, map[string]string{
				"xl/workbook.xml": `<workbook><sheets><sheet name="S" id="a"/></sheets><calcPr fullCalcOnLoad="` + flag + `"/></workbook>`,
			})
			sheets, err := Read(bytes.NewReader(file), int64(len(file)), testLimit, "")
			if err != nil {
				t.Fatal(err)
			}
			note := sheets[0].Notes.Row(2).Column(1)
			if got := note.Uncalculated || note.DoubtfulZero; got != want {
				t.Errorf("%s with fullCalcOnLoad=%s: got uncalculated %t, want %t", cell, flag, got, want)
			}
		}
	}
}

func TestISODates(t *testing.T) {
	const row = `<row><c t="d" s="1"><v>2030-06-15T00:00:00</v></c><c t="d" s="1"><v>2030-06-15T08:00:00</v></c></row>`
	const want = "2030-06-15,2030-06-15T08:00:00\n"
	if got, err := read(pack(t, row, "", nil)); got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
