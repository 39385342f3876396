package handbook

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// Page is a file of Markdown.
type Page struct {
	path   string
	text   map[string]string // by heading, up to the next one of any level
	blocks []block
}

// block is what stands between two fences.
type block struct {
	section, language, text string
	line                    int
}

func (b block) commands() bool { return b.language == "sh" || b.language == "sql" }

var (
	heading = regexp.MustCompile(`^#+ (.*)`)
	fence   = regexp.MustCompile("^( *)```(.*)")
)

// Read reads a page, whose headings all differ.
func Read(tb testing.TB, path string) *Page {
	tb.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	p := &Page{path: path, text: make(map[string]string)}
	var (
		section, indent string
		open            *block
	)
	for i, line := range strings.Split(string(content), "\n") {
		switch f, h := fence.FindStringSubmatch(line), heading.FindStringSubmatch(line); {
		case f != nil && open == nil:
			open, indent = &block{section: section, language: f[2], line: i + 1}, f[1]
		case f != nil:
			p.blocks, open = append(p.blocks, *open), nil
		case open != nil:
			open.text += strings.TrimPrefix(line, indent) + "\n"
		case h != nil:
			if section = h[1]; p.text[section] != "" {
				tb.Fatalf("%s:%d: a second section %q", path, i+1, section)
			}
		}
		p.text[section] += line + "\n"
	}
	if open != nil {
		tb.Fatalf("%s:%d: the block has no end", path, open.line)
	}
	return p
}

// Says fails the test unless a section has each phrase, wherever its lines are broken.
func (p *Page) Says(tb testing.TB, section string, phrases ...string) {
	tb.Helper()
	for _, phrase := range phrases {
		// "5 s" is not in "15 s".
		whole := regexp.MustCompile(`(^|\D)` + regexp.QuoteMeta(oneLine(phrase)) + `($|\D)`)
		if !whole.MatchString(oneLine(p.text[section])) {
			tb.Errorf("%s, %q does not say %q", p.path, section, phrase)
		}
	}
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// example is a word with a digit in it, without the punctuation behind it.
var example = regexp.MustCompile(`\S*\d(\S*[\pL\d])?`)

// Has reports whether output has a message as a page prints it. White space does not count, "…" stands for anything,
// and a word with a digit (a number, a duration, an address) is an example that stands for any word.
func Has(output, message string) bool {
	parts := strings.Split(oneLine(message), "…")
	for i, part := range parts {
		literals := example.Split(part, -1)
		for j, literal := range literals {
			literals[j] = regexp.QuoteMeta(literal)
		}
		parts[i] = strings.Join(literals, `\S+`)
	}
	return regexp.MustCompile(strings.Join(parts, ".*")).MatchString(oneLine(output))
}
