package catalog

import (
	"encoding/xml"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
)

// feedElements lists the child elements of a feed item that are read.
var feedElements = []string{
	"id", "title", "price", "sale_price", "sale_price_effective_date", "image_link", "availability", "quantity_to_sell_on_facebook", "status",
}

// newerElement returns the element that has replaced one which Meta still accepts, or "". Other feeds use these names for
// their own purposes, so only Meta's values count.
func newerElement(name string, value []byte) string {
	switch text := trim(string(value)); {
	case name == "visibility" && withdrawnWords[fold(text)]:
		return "status"
	case name == "inventory" && isCount(text):
		return "quantity_to_sell_on_facebook"
	}
	return ""
}

// readFeed reads a Google Merchant feed in RSS or Atom.
func (r *reader) readFeed(text io.Reader) error {
	elements := slices.Clone(feedElements)
	for _, c := range r.Columns.columns {
		if name := strings.TrimPrefix(c.heading, "g:"); !slices.Contains(elements, name) {
			elements = append(elements, name)
		}
	}
	if !r.useLayout(layoutOf(elements, &r.Options), nil) {
		return nil
	}

	d := newFeedDecoder(text)
	err := r.readItems(d)
	switch {
	case errors.As(err, new(*fs.PathError)):
		return err
	case errors.Is(err, errFeedTooDeep), errors.Is(err, errFeedElementTooLarge):
		r.line = d.line()
		r.fault(none, "%v; check the export, or use CSV", err)
	case err != nil:
		r.line = d.line()
		r.fault(none, "the feed is malformed or cut off (%q); export or upload it again", shortened(err.Error()))
	case r.line == 0:
		r.fault(none, "the file is XML or HTML with no products (<item> or <entry> elements); export a Google Merchant feed or CSV")
	}
	return nil
}

func (r *reader) readItems(d *feedDecoder) error {
	for !r.full {
		token, err := d.token()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		e, isStart := token.(xml.StartElement)
		isItem := e.Name.Local == "item" || e.Name.Local == "entry"
		if isStart && isItem {
			r.line = d.line()
			if err := r.readItem(d, e.Name.Space); err != nil {
				return err
			}
			r.processRow()
		}
	}
	return nil
}

// readItem reads the direct children of a feed item as the cells of a row. It ignores nested elements, because the
// shipping element also has a price. Google's elements override those of the same name in space, the namespace of RSS
// or Atom.
func (r *reader) readItem(d *feedDecoder, space string) error {
	cells := make([][]byte, len(r.layout.all))
	older := make(map[int][]byte) // by the column of the newer element
	for {
		token, err := d.token()
		switch e := token.(type) {
		case xml.EndElement:
			for i, value := range older {
				if isBlank(cells[i]) {
					cells[i] = value
				}
			}
			r.setRow(cells)
			return nil
		case xml.StartElement:
			i := slices.Index(r.layout.all, e.Name.Local)
			overridden := i >= 0 && len(cells[i]) > 0 && e.Name.Space == space
			switch {
			case i >= 0 && !overridden:
				cells[i], err = d.text()
			case i < 0 && (e.Name.Local == "visibility" || e.Name.Local == "inventory"):
				err = r.readOlderElement(d, e.Name.Local, older)
			default:
				err = d.skip()
			}
		}
		if err != nil {
			return err
		}
	}
}

// readOlderElement adds the text of the current element to older, if it stands for a newer element.
func (r *reader) readOlderElement(d *feedDecoder, name string, older map[int][]byte) error {
	value, err := d.text()
	if i := slices.Index(r.layout.all, newerElement(name, value)); i >= 0 {
		older[i] = value
	}
	return err
}
