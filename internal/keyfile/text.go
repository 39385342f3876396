package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"cartd/internal/base/textfile"
)

var errNotKeys = errors.New("not a key file")

// readText reads at most limit bytes of keys, and decodes them with keyText.
func (s Source) readText(limit int64) (string, error) {
	f, err := s.lines().open()
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := keyText(f, limit)
	if errors.Is(err, errNotKeys) {
		err = fmt.Errorf("%s: %w", s, err)
	}
	return text, err
}

var (
	// narrowKey matches a key or a hash in an encoding with one byte per character.
	narrowKey = regexp.MustCompile(`[0-9A-Za-z+/]{43}`)
	// plainLines converts a lone CR to LF, so that a comment cannot swallow the keys after it. It also removes
	// invisible characters: byte order marks in concatenated files, zero-width characters from web pages, and the
	// Ctrl-Z that the Windows copy command adds.
	plainLines = strings.NewReplacer("\r\n", "\r\n", "\r", "\n",
		"\ufeff", "", "\u200b", "", "\u200e", "", "\u200f", "", "\u2060", "", "\x1a", "")
)

// keyText reads at most limit bytes of a key file in any common encoding, and returns them as UTF-8. If the error wraps
// errNotKeys, the result still has the lines that could be decoded.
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
		return text, fmt.Errorf("%w: part of it is UTF-16 or NUL bytes, as after appending with >> in another shell; save the whole file as UTF-8",
			errNotKeys)
	}
	return plainLines.Replace(string(textfile.Decode(saved))), nil
}
