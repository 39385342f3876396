// Package guide tests docs/first-shop.md and examples/stripe. The release tier builds the page's Django project from its
// code blocks, and buys from it.
package guide

import (
	"regexp"
	"testing"

	"cartd/internal/testutil"
)

const pagePath = "docs/first-shop.md"

// A block is a code block of the page.
type block struct {
	file string // the file to save it as; empty for commands
	text string
}

var (
	fenced   = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	fileName = regexp.MustCompile(`\A\{?# (\S+\.(?:py|html))\b`)
)

func readBlocks(t *testing.T) (blocks []block) {
	t.Helper()
	for _, match := range fenced.FindAllStringSubmatch(testutil.ReadFile(t, pagePath), -1) {
		b := block{text: match[2]}
		if match[1] != "sh" {
			name := fileName.FindStringSubmatch(b.text)
			if name == nil {
				t.Fatalf("%s: the first line of this block names no file:\n%s", pagePath, b.text)
			}
			b.file = name[1]
		}
		blocks = append(blocks, b)
	}
	return blocks
}

func TestPageShowsTheStripeExample(t *testing.T) {
	const example = "examples/stripe/payments.py"
	for _, b := range readBlocks(t) {
		if b.file == "shop/payments.py" && b.text == testutil.ReadFile(t, example) {
			return
		}
	}
	t.Errorf("no block of %s equals %s; copy the file into the page", pagePath, example)
}
