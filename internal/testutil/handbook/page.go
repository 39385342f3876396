package handbook

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Page holds the sections of one or more Markdown files.
type Page struct {
	path   string            // of all files, for messages
	text   map[string]string // by heading; a section ends at the next heading of any level
	blocks []block
}

// block is a fenced code block.
type block struct {
	section, language, text string
	position                string // file and line
}

func (b block) isCommand() bool { return b.language == "sh" || b.language == "sql" }

var (
	heading = regexp.MustCompile(`^#+ (.*)`)
	fence   = regexp.MustCompile("^( *)```(.*)")
)

// Read parses the Markdown files at paths as one page, for procedures that span several files. Their headings must be
// unique.
func Read(tb testing.TB, paths ...string) *Page {
	tb.Helper()
	p := &Page{path: strings.Join(paths, ", "), text: make(map[string]string)}
	for _, path := range paths {
		p.parse(tb, path)
	}
	return p
}

func (p *Page) parse(tb testing.TB, path string) {
	tb.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	var (
		section, indent string
		open            *block
	)
	for i, line := range strings.Split(string(content), "\n") {
		switch f, h := fence.FindStringSubmatch(line), heading.FindStringSubmatch(line); {
		case f != nil && open == nil:
			open, indent = &block{section: section, language: f[2], position: fmt.Sprintf("%s:%d", path, i+1)}, f[1]
		case f != nil:
			p.blocks, open = append(p.blocks, *open), nil
		case open != nil:
			open.text += strings.TrimPrefix(line, indent) + "\n"
		case h != nil:
			section = h[1]
			if p.text[section] != "" {
				tb.Fatalf("%s:%d: duplicate section %q", path, i+1, section)
			}
		}
		p.text[section] += line + "\n"
	}
	if open != nil {
		tb.Fatalf("%s: unterminated code block", open.position)
	}
}

// Says fails the test unless the section contains each phrase. Line breaks are ignored.
func (p *Page) Says(tb testing.TB, section string, phrases ...string) {
	tb.Helper()
	for _, phrase := range phrases {
		// Match whole numbers, so that "5 s" is not found in "15 s".
		whole := regexp.MustCompile(`(^|\D)` + regexp.QuoteMeta(oneLine(phrase)) + `($|\D)`)
		if !whole.MatchString(oneLine(p.text[section])) {
			tb.Errorf("%s, %q does not say %q", p.path, section, phrase)
		}
	}
}

// Command returns the only command block of a section that contains part, for a test that runs it elsewhere.
func (p *Page) Command(tb testing.TB, section, part string) string {
	tb.Helper()
	const commands = true
	return p.find(tb, section, part, commands).text
}

func (p *Page) find(tb testing.TB, section, part string, commands bool) block {
	tb.Helper()
	found := slices.DeleteFunc(slices.Clone(p.blocks), func(b block) bool {
		return b.section != section || b.isCommand() != commands || !strings.Contains(b.text, part)
	})
	if len(found) != 1 {
		tb.Fatalf("%s, %q has %d blocks that contain %q, want 1", p.path, section, len(found), part)
	}
	return found[0]
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// example matches a word that contains a digit, without trailing punctuation.
var example = regexp.MustCompile(`\S*\d(\S*[\pL\d])?`)

// Has reports whether output contains a message that a page quotes. Differences in white space are ignored. In message,
// "…" matches any text, and a word with a digit (a number, duration or address) is a placeholder that matches any word.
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
