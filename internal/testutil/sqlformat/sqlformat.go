// Package sqlformat breaks SQL statements into indented lines. It knows just enough syntax for the ledger's statements.
// Its output is for reading, because it also collapses white space in string literals.
package sqlformat

import (
	"regexp"
	"strings"
)

const indentation = "    "

// These patterns match the places at which a text may be broken. The break replaces the space in the first group.
var (
	union  = regexp.MustCompile(`( )UNION ALL `)
	clause = regexp.MustCompile(`( )(?:SELECT|FROM|LEFT JOIN|WHERE|GROUP BY|ORDER BY|LIMIT|VALUES|ON CONFLICT|SET|RETURNING) `)
	comma  = regexp.MustCompile(`,( )`)
	or     = regexp.MustCompile(`( )OR `)
	and    = regexp.MustCompile(`( )AND `)
	concat = regexp.MustCompile(`( )\|\| `)
)

var (
	leadingKeyword = regexp.MustCompile(`^(UNION ALL|SELECT|WHERE|SET|RETURNING|AND|OR) `)
	parenthesized  = regexp.MustCompile(`\(_+\)`) // in the result of mask
)

// Format returns a statement in lines that fit the given width, as far as it can be broken.
func Format(sql string, width int) string {
	p := printer{width: width}
	p.print(strings.Join(strings.Fields(sql), " "), "")
	return strings.Join(p.lines, "\n")
}

type printer struct {
	width int
	lines []string
}

func (p *printer) fits(text, indent string) bool { return len(indent)+len(text) <= p.width }

// print breaks a text that is too long at its loosest operator.
func (p *printer) print(text, indent string) {
	if p.fits(text, indent) {
		p.lines = append(p.lines, indent+text)
		return
	}

	for _, separator := range []*regexp.Regexp{union, clause, comma, or, and, concat} {
		parts := split(text, separator)
		if len(parts) == 1 {
			continue
		}

		continued := indent
		isOperand := separator != union && separator != clause
		if isOperand && leadingKeyword.MatchString(text) {
			continued += indentation
		}
		if isList := separator == comma || separator == concat; isList {
			parts = p.fill(parts, continued)
		}

		p.print(parts[0], indent)
		for _, part := range parts[1:] {
			p.print(part, continued)
		}
		return
	}
	p.printGroup(text, indent)
}

// fill joins the neighbors that fit on one line.
func (p *printer) fill(parts []string, indent string) []string {
	filled := []string{parts[0]}
	for _, part := range parts[1:] {
		last := &filled[len(filled)-1]
		if joined := *last + " " + part; p.fits(joined, indent) {
			*last = joined
		} else {
			filled = append(filled, part)
		}
	}
	return filled
}

// printGroup indents the contents of the longest parentheses of a text.
func (p *printer) printGroup(text, indent string) {
	var start, end int
	for _, group := range parenthesized.FindAllStringIndex(mask(text), -1) {
		if group[1]-group[0] > end-start {
			start, end = group[0], group[1]
		}
	}
	if end == 0 {
		p.lines = append(p.lines, indent+text)
		return
	}

	p.lines = append(p.lines, indent+text[:start+1])
	p.print(text[start+1:end-1], indent+indentation)
	p.lines = append(p.lines, indent+text[end-1:])
}

// split breaks a text at the separators outside parentheses and string literals.
func split(text string, separator *regexp.Regexp) (parts []string) {
	start := 0
	for _, match := range separator.FindAllStringSubmatchIndex(mask(text), -1) {
		parts = append(parts, text[start:match[2]])
		start = match[3]
	}
	return append(parts, text[start:])
}

// mask replaces the contents of parentheses and string literals with underscores.
func mask(text string) string {
	masked := []byte(text)
	depth, quoted := 0, false
	for i, c := range []byte(text) {
		if c == '\'' {
			quoted = !quoted
		}
		if c == ')' && !quoted {
			depth--
		}
		if depth > 0 || quoted {
			masked[i] = '_'
		}
		if c == '(' && !quoted {
			depth++
		}
	}
	return string(masked)
}
