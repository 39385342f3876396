package catalog

import (
	"errors"
	"io"
	"strings"
	"testing"
)

const feedStart = `<rss xmlns:g="http://base.google.com/ns/1.0"><channel><item><g:id>A</g:id><g:price>1.50 EUR</g:price>`

func feedWith(markup string) string { return feedStart + markup + "</item></channel></rss>" }

func nested(depth int) string { return strings.Repeat("<a>", depth) + strings.Repeat("</a>", depth) }

func TestFeedIsRefusedEarly(t *testing.T) {
	const size = 4 * maxFeedToken
	for name, test := range map[string]struct{ markup, want string }{
		"nesting":           {nested(size / 7), "nested more than 64 deep"},
		"nesting in a cell": {"<title>" + nested(size/7) + "</title>", "nested more than 64 deep"},
		"attributes":        {"<a" + strings.Repeat(` b=""`, size/5) + "/>", "larger than 1 MiB"},
		"namespaces":        {strings.Repeat("<a"+strings.Repeat(` xmlns:b="c"`, size/12/16)+">", 16), "larger than 1 MiB"},
		"text":              {"<description>" + strings.Repeat("x", size) + "</description>", "larger than 1 MiB"},
		"comment":           {"<!--" + strings.Repeat("x", size) + "-->", "larger than 1 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			feed := feedWith(test.markup)
			wantError(t, feed, inEuros, test.want)

			input := strings.NewReader(feed)
			d := newFeedDecoder(input)
			var err error
			for err == nil {
				_, err = d.token()
			}
			if read := len(feed) - input.Len(); errors.Is(err, io.EOF) || read > 2*maxFeedToken {
				t.Errorf("got %v after %d bytes, want a refusal within %d", err, read, 2*maxFeedToken)
			}
		})
	}

	t.Run("cell in parts", func(t *testing.T) {
		wantError(t, feedWith("<title>"+strings.Repeat(strings.Repeat("x", 1000)+"<b/>", 2000)+"</title>"), inEuros, "larger than 1 MiB")
	})
}

func TestFeedWithinTheLimits(t *testing.T) {
	long := "<description><![CDATA[" + strings.Repeat("<p>x</p>", 120_000) + "]]></description>"
	for name, markup := range map[string]string{
		"deepest":           nested(maxFeedDepth - 3),
		"long descriptions": long + long,
		"XHTML":             "<content><div>" + strings.Repeat(`<p class="a">x</p>`, 70_000) + "</div></content>",
	} {
		t.Run(name, func(t *testing.T) {
			wantProducts(t, feedWith(markup), inEuros, "A|1.50 EUR", "")
		})
	}
}

func TestOlderElementsOfMeta(t *testing.T) {
	const quantity = "<g:quantity_to_sell_on_facebook>6</g:quantity_to_sell_on_facebook>"
	for elements, want := range map[string]string{
		"<g:visibility>hidden</g:visibility>":                             "B",
		"<g:visibility>published</g:visibility>":                          "A; B",
		"<g:visibility>staging</g:visibility><g:status>active</g:status>": "A; B",
		"<visibility>4</visibility><inventory>managed</inventory>":        "A; B",
		"<g:inventory>2</g:inventory>":                                    "A at most 2; B",
		quantity + "<g:inventory>0</g:inventory>":                         "A at most 6; B",
	} {
		feed := "<rss><item><g:id>A</g:id><g:price>1 EUR</g:price>" + elements + "</item><item><g:id>B</g:id><g:price>1 EUR</g:price></item></rss>"
		wantQuantities(t, feed, withStock, want, "")
	}
}
