package textfile

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf8"
)

func expect(t *testing.T, saved, want string, as Encoding) {
	t.Helper()
	begun := strings.NewReader("x" + saved)
	_, _ = begun.ReadByte()
	for name, from := range map[string]io.Reader{"file": begun, "pipe": iotest.HalfReader(strings.NewReader(saved))} {
		r, found, err := NewReader(from)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); err != nil || string(got) != want || found != as {
			t.Errorf("%s %.40q: %.40q in %s, %v; want %.40q in %s", name, saved, got, found, err, want, as)
		}
	}
}

func TestEncodings(t *testing.T) {
	for _, test := range []struct {
		saved, want string
		as          Encoding
	}{
		{"", "", UTF8},
		{bom, "", UTF8},
		{bom + bom + "é\r\n", "é\r\n", UTF8},
		{"für \xa3 Füße", "für \xa3 Füße", UTF8},
		{"a\x00b", "a\x00b", UTF8},
		{"cut\x00\x00\x00\x00\x00", "cut\x00\x00\x00\x00\x00", UTF8},
		{"caf\xe9", "café", Windows1252},
		{"\x84Fu\xdf\x93 \x80", "„Fuß“ €", Windows1252}, // ß“ happens to be UTF-8
		{"\xff\xfe\x3d\xd8\x00\xde", "😀", UTF16LE},
		{"\xfe\xff\x20\xac", "€", UTF16BE},
		{"1\x00 \x00\xac\x20", "1 €", UTF16LE},
		{"\x001\x00 \x20\xac", "1 €", UTF16BE},
		{"\xff\xfea\x00b", "a\ufffd", UTF16LE},
		{"\xff\xfe\x00\x00a\x00\x00\x00", "a", UTF32LE},
		{"\x00\x00\xfe\xff\x00\x00\x00a", "a", UTF32BE},
	} {
		expect(t, test.saved, test.want, test.as)
	}
}

func TestTheLastCharacterDecides(t *testing.T) {
	for n := pageSize - 4; n <= pageSize+1; n++ {
		ascii := strings.Repeat("a", n)
		expect(t, ascii+"€", ascii+"€", UTF8)
		expect(t, ascii+"\xe9", ascii+"é", Windows1252)
	}
}

func TestErrorsArePassedOn(t *testing.T) {
	if _, _, err := NewReader(iotest.ErrReader(io.ErrClosedPipe)); !errors.Is(err, io.ErrClosedPipe) {
		t.Error(err)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add("sku;Größe\r\n")
	f.Add("\xff\xfea\x00")
	f.Fuzz(func(t *testing.T, saved string) {
		got := string(Decode([]byte(saved)))
		if utf8.ValidString(saved) && !strings.Contains(saved, "\x00") && got != strings.TrimLeft(saved, bom) {
			t.Errorf("valid UTF-8 was changed to %q", got)
		}
	})
}
