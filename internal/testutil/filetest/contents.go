package filetest

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

func inUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

// WaysToSave returns text in the encodings, line endings and padding that various editors and shells produce. The keys
// name the variants.
func WaysToSave(text string) map[string]string {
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

// Products returns the contents of a products file that has one product for each character of skus.
func Products(skus string) string {
	text := "sku,title,price,currency,image_url\n"
	for _, sku := range skus {
		text += string(sku) + ",,900,EUR,\n"
	}
	return text
}
