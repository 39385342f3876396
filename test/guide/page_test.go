// Package guide tests docs/first-shop.md, docs/stripe.md, docs/go-shop.md, docs/existing-shop.md and their examples. The release
// tier builds the pages' shops from their code blocks, and buys from them. It also runs the commands of the README and of
// docs/kill-a-node.md.
package guide

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

const (
	firstShopGuide = "docs/first-shop.md"
	stripeGuide    = "docs/stripe.md"
	goShopGuide    = "docs/go-shop.md"

	existingShopGuide = "docs/existing-shop.md"
)

// A block is a code block of a page.
type block struct {
	file string // the file to save it as; empty for commands
	text string
}

var (
	fenced   = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	fileName = regexp.MustCompile(`\A(?:\{?#|//|\{\{/\*) (\S+\.(?:py|html|go))\b`)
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

func TestPageQuotesTheExistingShop(t *testing.T) {
	var source string
	for _, name := range []string{"server.go", "checkout.go", "warehouse.go"} {
		source += testutil.ReadFile(t, "examples/existing-shop", name)
	}

	for _, match := range fenced.FindAllStringSubmatch(testutil.ReadFile(t, existingShopGuide), -1) {
		if match[1] != "sh" && !strings.Contains(source, match[2]) {
			t.Errorf("examples/existing-shop lacks this block of %s:\n%s", existingShopGuide, match[2])
		}
	}
}

func TestPageShowsTheGoExample(t *testing.T) {
	files, err := os.ReadDir(testutil.Path("examples/go"))
	if err != nil {
		t.Fatal(err)
	}
	page := testutil.ReadFile(t, goShopGuide)
	source := regexp.MustCompile(`\.(go|html|csv)$`)
	module := regexp.MustCompile(`"\S+(/api/\w+)"`) // "make module" changes the path in the example

	for _, file := range files {
		if !source.MatchString(file.Name()) {
			continue
		}
		text := module.ReplaceAllString(testutil.ReadFile(t, "examples/go", file.Name()), `"cartd$1"`)
		if !strings.Contains(page, text) {
			t.Errorf("%s does not show examples/go/%s as it is; copy the file into the page", goShopGuide, file.Name())
		}
	}
}
