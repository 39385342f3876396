package xlsx

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The formats that replace a workbook's own. All others are dropped, so that numbers keep their exact values.
const (
	dateFormat    = "yyyy-mm-dd"
	timeFormat    = "yyyy-mm-dd hh:mm:ss"
	percentFormat = "0.00%"

	firstCustomID = 164 // lower ids are built in
	noFormatID    = 163 // unassigned, so the library returns the value as it is
)

var (
	literals   = regexp.MustCompile(`"[^"]*"|\[[^\]]*\]|[\\_*].|general|standard`)
	zeroPadded = regexp.MustCompile(`^0{2,20}$`)
)

// replacement returns the format to use instead of a built-in or custom one, or "" for none. A date must not appear as
// its serial number, which would pass for a price or a SKU. Leading zeros are part of a SKU.
func replacement(id int, code string) string {
	section, _, _ := strings.Cut(literals.ReplaceAllString(strings.ToLower(code), ""), ";")
	builtIn := func(from, to int) bool { return code == "" && from <= id && id <= to }
	switch {
	case builtIn(18, 22), builtIn(45, 47), strings.ContainsAny(section, "hs"):
		return timeFormat
	case builtIn(14, 17), builtIn(27, 36), builtIn(50, 58), builtIn(71, 81), strings.ContainsAny(section, "ymd"):
		return dateFormat
	case builtIn(9, 10), strings.Contains(section, "%"):
		return percentFormat
	case zeroPadded.MatchString(code):
		return code
	}
	return ""
}

// readFormats returns a style sheet with the cell styles of the named part, reduced to replacement formats. It tells
// the budget which styles have one.
func (a *archive) readFormats(name string) (string, error) {
	type format struct {
		ID   int    `xml:"numFmtId,attr"`
		Code string `xml:"formatCode,attr"`
	}
	var sheet struct {
		Formats []format `xml:"numFmts>numFmt"`
		Styles  []format `xml:"cellXfs>xf"`
	}
	if a.parts[partKey(name)] != nil {
		if err := a.decode(name, &sheet); err != nil {
			return "", err
		}
	}
	custom := make(map[int]string)
	for _, f := range sheet.Formats {
		custom[f.ID] = replacement(f.ID, fmt.Sprintf("%.255s", f.Code))
	}
	var codes []string
	var formats, styles strings.Builder
	for _, s := range sheet.Styles {
		code, ok := custom[s.ID]
		if !ok {
			code = replacement(s.ID, "")
		}
		id := noFormatID
		if code != "" {
			if !slices.Contains(codes, code) {
				fmt.Fprintf(&formats, `<numFmt numFmtId="%d" formatCode=%q/>`, firstCustomID+len(codes), code)
				codes = append(codes, code)
			}
			id = firstCustomID + slices.Index(codes, code)
		}
		fmt.Fprintf(&styles, `<xf numFmtId="%d"/>`, id)
		a.budget.formatted = append(a.budget.formatted, code != "")
	}
	return fmt.Sprintf(`<styleSheet %s><numFmts>%s</numFmts><cellXfs>%s</cellXfs></styleSheet>`, mainSpace, &formats, &styles), nil
}
