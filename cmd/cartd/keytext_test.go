package main

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"cartd/api"
	"cartd/gossip"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// waysToSave returns the same lines as editors and shells leave them.
func waysToSave(text string) map[string]string {
	ends := func(end string) string { return strings.ReplaceAll(text, "\n", end) }
	return map[string]string{
		"mark":                "\ufeff" + text,
		"joined":              ends("\n\ufeff") + "\x1a",
		"PowerShell":          inUTF16(binary.LittleEndian, "\ufeff"+ends("\r\n")),
		"UTF-16 without mark": inUTF16(binary.BigEndian, text),
		"Windows-1252":        strings.ReplaceAll(ends("\xa0\r\n"), "ü", "\xfc"),
		"CR":                  ends("\r"),
		"spaces":              ends(" \t\u00a0\u200b\n\n  "),
		"no last end":         strings.TrimSpace(text),
	}
}

func TestClusterKeysAsSaved(t *testing.T) {
	old, fresh := gossip.GenerateKey(), gossip.GenerateKey()
	for way, saved := range waysToSave("# Zürich\n" + old.Text() + "\n") {
		path := keyFileOf(t, saved)
		for _, args := range [][]string{
			{"keys", "list", path},
			{"keys", "add", path, "--key-file", "-"},
			{"keys", "use", path, fresh.Fingerprint().String()},
		} {
			if code, _, said := cli(t, waysToSave(fresh.Text() + "\n")[way], args...); code != 0 {
				t.Fatalf("%s: %v: %s", way, args, said)
			}
		}
		text := contentOf(t, path)
		if !slices.Equal(strings.Fields(text), []string{"#", "Zürich", fresh.Text(), old.Text()}) {
			t.Errorf("%s: the file is %q", way, text)
		}
		if way == "PowerShell" && strings.Count(text, "\r\n") != 3 {
			t.Errorf("the ends of lines have changed: %q", text)
		}
	}
	if key, err := gossip.ParseKey("\ufeff" + old.Text() + "\r"); err != nil || key != old {
		t.Errorf("a variable that was filled from a file: %v", err)
	}
}

func TestAPIKeysAsSaved(t *testing.T) {
	shop, office := api.KeyLine(api.NewKey(), api.Storefront, "shop")+"\n", api.KeyLine(api.NewKey(), api.Admin, "")+"\n"
	want, err := api.ParseKeys(shop + office)
	if err != nil {
		t.Fatal(err)
	}
	for way, saved := range waysToSave("# Zürich\n" + shop + office) {
		if got, err := readAPIKeys(keyFileOf(t, saved)); err != nil || !got.Equal(want) || !slices.Equal(got.Names(), want.Names()) {
			t.Errorf("%s: %v, %v", way, got, err)
		}
	}
	wide := waysToSave(shop)["PowerShell"]
	for _, mixed := range []string{wide + office, office + wide} {
		if _, err := readAPIKeys(keyFileOf(t, mixed)); err == nil || !strings.Contains(err.Error(), "a part of it is UTF-16") {
			t.Errorf("two encodings: %v", err)
		}
	}
}
