package setup

import (
	"regexp"
	"strings"
)

// settingsText is the text of a settings file that an operator may have edited. Changes keep its comments and its other lines.
type settingsText string

func assignmentOf(name string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^[ \t]*` + name + `=([^\r\n]*)`)
}

// raw returns a setting's value as it is written, with its quotes. The last assignment counts, as in systemd and a shell.
func (t settingsText) raw(name string) (value string) {
	for _, match := range assignmentOf(name).FindAllStringSubmatch(string(t), -1) {
		value = strings.TrimSpace(match[1])
	}
	return value
}

// value returns a setting's value without its quotes. It leaves escapes as they are.
func (t settingsText) value(name string) string { return strings.Trim(t.raw(name), `'"`) }

// list returns the elements of a setting that are separated by commas.
func (t settingsText) list(name string) []string {
	return strings.FieldsFunc(t.value(name), func(c rune) bool { return c == ',' || c == ' ' })
}

// with returns the text with a setting changed to raw. A new setting is appended below its comment.
func (t settingsText) with(name, raw, comment string) settingsText {
	line := name + "=" + raw
	if assignment := assignmentOf(name); assignment.MatchString(string(t)) {
		return settingsText(assignment.ReplaceAllLiteralString(string(t), line))
	}
	return settingsText(strings.TrimRight(string(t), "\r\n") + "\n\n# " + comment + "\n" + line + "\n")
}

// without returns the text without a setting.
func (t settingsText) without(name string) settingsText {
	return settingsText(assignmentOf(name).ReplaceAllLiteralString(string(t), ""))
}

var installedPath = regexp.MustCompile(regexp.QuoteMeta(installedDir) + `/([^'"&,\r\n]+)`)

// installedFiles returns the files in installedDir that the settings name, relative to it. A name may be repeated.
func (t settingsText) installedFiles() (names []string) {
	for _, assignment := range assignmentOf(`\w+`).FindAllString(string(t), -1) {
		for _, match := range installedPath.FindAllStringSubmatch(assignment, -1) {
			names = append(names, strings.TrimSpace(match[1]))
		}
	}
	return names
}
