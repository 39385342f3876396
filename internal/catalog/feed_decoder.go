package catalog

import (
	"bufio"
	"encoding/xml"
	"fmt"
	"io"
)

// encoding/xml keeps every open element and a whole tag in memory, at up to 40 times their size in the file.
const (
	maxFeedDepth = 64
	maxFeedToken = 1 << 20 // bytes of one tag, or of the text between two tags
)

var (
	errFeedTooDeep         = fmt.Errorf("the feed's elements are nested more than %d deep", maxFeedDepth)
	errFeedElementTooLarge = fmt.Errorf("a tag or text of the feed is larger than %d MiB", maxFeedToken>>20)
)

// feedDecoder reads the tokens of a feed in bounded memory.
type feedDecoder struct {
	xml   *xml.Decoder
	input *tokenReader

	// The start tags of the open elements count toward the limit of a token, because the decoder keeps their namespaces.
	open      []int // their sizes
	openBytes int
}

func newFeedDecoder(text io.Reader) *feedDecoder {
	input := &tokenReader{Reader: bufio.NewReader(text)}
	d := xml.NewDecoder(input)
	d.Entity = xml.HTMLEntity
	// The text is already UTF-8; see useDeclaredEncoding.
	d.CharsetReader = func(_ string, text io.Reader) (io.Reader, error) { return text, nil }

	return &feedDecoder{xml: d, input: input}
}

// line returns the number of the line at which the latest token ends.
func (d *feedDecoder) line() int {
	line, _ := d.xml.InputPos()
	return line
}

// token returns the next token, which is valid until the next call.
func (d *feedDecoder) token() (xml.Token, error) {
	d.input.left = maxFeedToken - d.openBytes
	before := d.input.left
	token, err := d.xml.Token()

	switch token.(type) {
	case xml.StartElement:
		if len(d.open) == maxFeedDepth {
			return nil, errFeedTooDeep
		}
		size := before - d.input.left
		d.open = append(d.open, size)
		d.openBytes += size
	case xml.EndElement:
		last := len(d.open) - 1
		d.openBytes -= d.open[last]
		d.open = d.open[:last]
	}
	return token, err
}

// text reads up to the end of the element that has just started, and returns its text without that of its children.
func (d *feedDecoder) text() ([]byte, error) {
	var text []byte
	for depth := len(d.open); len(d.open) >= depth; {
		token, err := d.token()
		if err != nil {
			return nil, err
		}

		part, isText := token.(xml.CharData)
		if !isText || len(d.open) != depth {
			continue
		}
		if len(text)+len(part) > maxFeedToken {
			return nil, errFeedElementTooLarge
		}
		text = append(text, part...)
	}
	return text, nil
}

// skip reads up to the end of the element that has just started.
func (d *feedDecoder) skip() error {
	for depth := len(d.open); len(d.open) >= depth; {
		if _, err := d.token(); err != nil {
			return err
		}
	}
	return nil
}

// tokenReader fails once a token has used up its bytes. The decoder reads one byte at a time from an [io.ByteReader].
type tokenReader struct {
	*bufio.Reader
	left int
}

func (r *tokenReader) ReadByte() (byte, error) {
	if r.left <= 0 {
		return 0, errFeedElementTooLarge
	}
	r.left--
	return r.Reader.ReadByte()
}
