//go:build unix

package handbook

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Scenario is a test that sets up an incident or task and then follows the documented procedure.
type Scenario struct {
	Name     string
	Sections []string // headings; Run must run all commands of these sections, and may run others
	Run      func(t *testing.T, o *Operator)
}

// Covered fails the test for each command block that belongs to no scenario's sections, and for each listed section
// that does not exist.
func (p *Page) Covered(tb testing.TB, scenarios ...Scenario) {
	tb.Helper()
	var sections []string
	for _, s := range scenarios {
		sections = append(sections, s.Sections...)
	}
	for _, section := range sections {
		if p.text[section] == "" {
			tb.Errorf("%s has no section %q", p.path, section)
		}
	}
	for _, b := range p.blocks {
		if b.isCommand() && !slices.Contains(sections, b.section) {
			tb.Errorf("%s: no scenario runs the commands of %q", b.position, b.section)
		}
	}
}

// Follow runs a scenario, and fails the test if it skips a command block of its sections. The directories in programs
// are prepended to PATH.
func (p *Page) Follow(t *testing.T, s Scenario, programs ...string) {
	t.Helper()
	o := newOperator(t, p, programs)
	s.Run(t, o)
	o.checkAllRan(s.Sections)
}

func (o *Operator) checkAllRan(sections []string) {
	o.tb.Helper()
	for _, b := range o.page.blocks {
		if b.isCommand() && slices.Contains(sections, b.section) && !o.ran[b] {
			o.tb.Errorf("%s: this block of %q was not run", b.position, b.section)
		}
	}
}

// Section lets an operator run and check one section of the page. Its methods select a code block by a substring that
// no other block of the section contains.
type Section struct {
	o       *Operator
	heading string
}

// Section returns the section with the given heading.
func (o *Operator) Section(heading string) Section { return Section{o, heading} }

// Says fails the test unless the section contains each phrase.
func (s Section) Says(phrases ...string) {
	s.o.tb.Helper()
	s.o.page.Says(s.o.tb, s.heading, phrases...)
}

// Shows fails the test unless the section quotes each message and output contains it, as defined by [Has].
func (s Section) Shows(output string, messages ...string) {
	s.o.tb.Helper()
	s.Says(messages...)
	for _, message := range messages {
		if !Has(output, message) {
			s.o.tb.Errorf("%s, %q quotes %q, which is missing from the output:\n%s", s.o.page.path, s.heading, message, output)
		}
	}
}

// Block returns the text of the non-command block that contains part, such as sample output or settings.
func (s Section) Block(part string) string {
	s.o.tb.Helper()
	return s.find(part, false).text
}

// Run runs the command block that contains part, and returns its output. It ends the test if a command fails.
func (s Section) Run(part string) string {
	s.o.tb.Helper()
	return s.Start(part).Succeeds()
}

// Start starts the command block that contains part. A SQL block runs against the database in CARTD_DATABASE_URL.
func (s Section) Start(part string) *Job {
	s.o.tb.Helper()
	b := s.find(part, true)
	s.o.ran[b] = true
	if b.language == "sql" {
		return s.o.Start(fmt.Sprintf("psql -X -v ON_ERROR_STOP=1 \"$CARTD_DATABASE_URL\" <<'SQL'\n%sSQL", b.text))
	}
	return s.o.Start(b.text)
}

// Inline starts a command that appears between backticks in the section's text. A trailing "…" in command matches the
// remainder of the quoted command.
func (s Section) Inline(command string) *Job {
	s.o.tb.Helper()
	pattern := strings.ReplaceAll(regexp.QuoteMeta(command), "…", "[^`]*")
	found := regexp.MustCompile("`(" + pattern + ")`").FindStringSubmatch(oneLine(s.o.page.text[s.heading]))
	if found == nil {
		s.o.tb.Fatalf("%s, %q has no command %q", s.o.page.path, s.heading, command)
	}
	return s.o.Start(found[1])
}

func (s Section) find(part string, commands bool) block {
	s.o.tb.Helper()
	return s.o.page.find(s.o.tb, s.heading, part, commands)
}
