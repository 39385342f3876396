package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"cartd/internal/base/textfile"
)

var errNotKeys = errors.New("not a key file")

// readText reads a file that may have keys in it, and so many bytes at most, as keyText does.
func readText(name string, limit int64) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // read-only file
	text, err := keyText(f, limit)
	if errors.Is(err, errNotKeys) {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return text, err
}

var (
	// narrowKey is a key or a hash with one byte a character.
	narrowKey = regexp.MustCompile(`[0-9A-Za-z+/]{43}`)
	// plainLines ends every line with LF or CR LF, so that no comment swallows the keys behind it, and drops what no
	// editor shows: marks where files were joined, spaces without width from web pages, the Ctrl-Z of Windows' copy.
	plainLines = strings.NewReplacer("\r\n", "\r\n", "\r", "\n",
		"\ufeff", "", "\u200b", "", "\u200e", "", "\u200f", "", "\u2060", "", "\x1a", "")
)

// keyText returns lines of keys in UTF-8, however they were saved. With errNotKeys it returns the lines that can be made out.
func keyText(r io.Reader, limit int64) (string, error) {
	saved, err := io.ReadAll(io.LimitReader(r, limit+1))
	switch {
	case err != nil:
		return "", err
	case int64(len(saved)) > limit:
		text := plainLines.Replace(string(textfile.Decode(saved[:limit])))
		return text[:strings.LastIndex(text, "\n")+1], fmt.Errorf("%w: larger than %d bytes", errNotKeys, limit)
	case bytes.Contains(saved, []byte{0}) && narrowKey.Match(saved):
		text := plainLines.Replace(strings.ToValidUTF8(strings.ReplaceAll(string(saved), "\x00", ""), ""))
		return text, fmt.Errorf("%w: part of it is UTF-16 or NUL bytes, as after appending with >> in another shell; save the whole file as UTF-8", errNotKeys)
	}
	return plainLines.Replace(string(textfile.Decode(saved))), nil
}
