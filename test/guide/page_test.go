// Package guide tests docs/first-shop.md, docs/stripe.md, examples/stripe and examples/rails. The release tier builds the
// pages' shops from their code blocks, and buys from them. It also runs the commands of the README and of
// docs/kill-a-node.md.
package guide

import (
	"regexp"
	"slices"
	"testing"

	"cartd/internal/testutil"
)

const (
	firstShopGuide = "docs/first-shop.md"
	stripeGuide    = "docs/stripe.md"
)

// A block is a code block of a page.
type block struct {
	file string // the file to save it as; empty for commands
	text string
}

var (
	fenced   = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	fileName = regexp.MustCompile(`\A\{?# (\S+\.(?:py|html))\b`)
)

func readBlocks(t *testing.T, page string) (blocks []block) {
	t.Helper()
	for _, match := range fenced.FindAllStringSubmatch(testutil.ReadFile(t, page), -1) {
		b := block{text: match[2]}
		if match[1] != "sh" {
			name := fileName.FindStringSubmatch(b.text)
			if name == nil {
				t.Fatalf("%s: the first line of this block names no file:\n%s", page, b.text)
			}
			b.file = name[1]
		}
		blocks = append(blocks, b)
	}
	return blocks
}

func TestPageShowsTheStripeExample(t *testing.T) {
	blocks := readBlocks(t, stripeGuide)
	for _, name := range []string{"payments.py", "stripe_webhook.py"} {
		example := "examples/stripe/" + name
		want := block{file: "shop/" + name, text: testutil.ReadFile(t, example)}
		if !slices.Contains(blocks, want) {
			t.Errorf("no block of %s equals %s; copy the file into the page", stripeGuide, example)
		}
	}
}
