package xlsx

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/xuri/excelize/v2"
)

// format is what remains of a number format. Most are dropped, so that numbers keep their exact values. But a date or a
// percentage must not pass for a price, and leading zeros are part of a SKU. A positive format is the number of digits to
// which zeros pad a number.
type format int8

const (
	noFormat format = -iota
	dateFormat
	timeFormat
	percentFormat
	sharedString // the number is the index of a string
)

var (
	literals   = regexp.MustCompile(`"[^"]*"|\[[^\]]*\]|[\\_*].|general|standard`)
	zeroPadded = regexp.MustCompile(`^0{2,20}$`)
)

// formatOf classifies a custom format by its code, or a built-in one, which has none, by its id.
func formatOf(id int, code string) format {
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
		return format(len(code))
	}
	return noFormat
}

// apply formats a stored number. The library's own formatting takes some fifty times as long as reading the cell.
func (f format) apply(number string, date1904 bool) string {
	x, err := strconv.ParseFloat(number, 64)
	switch {
	case err != nil:
		return number
	case f == percentFormat:
		return strconv.FormatFloat(100*x, 'g', 15, 64) + "%"
	case f > 0 && strings.Trim(number, "0123456789") == "":
		return strings.Repeat("0", max(0, int(f)-len(number))) + number
	case f > 0:
		return number
	}
	t, err := excelize.ExcelDateToTime(x, date1904)
	t = t.Round(time.Second)
	switch {
	case err != nil:
		return "####" // as a spreadsheet shows it
	case f == dateFormat:
		return t.Format(time.DateOnly)
	}
	return t.Format(time.DateTime)
}

// readFormats returns the format of each cell style in the named part, which may be absent.
func (a *archive) readFormats(name string) ([]format, error) {
	type entry struct {
		ID   int    `xml:"numFmtId,attr"`
		Code string `xml:"formatCode,attr"`
	}
	var sheet struct {
		Custom []entry `xml:"numFmts>numFmt"`
		Styles []entry `xml:"cellXfs>xf"`
	}
	if a.parts[partKey(name)] == nil {
		return nil, nil
	}
	if err := a.decode(name, &sheet); err != nil {
		return nil, err
	}
	custom := make(map[int]format)
	for _, e := range sheet.Custom {
		custom[e.ID] = formatOf(e.ID, fmt.Sprintf("%.255s", e.Code))
	}
	formats := make([]format, len(sheet.Styles))
	for i, e := range sheet.Styles {
		format, ok := custom[e.ID]
		if !ok {
			format = formatOf(e.ID, "")
		}
		formats[i] = format
	}
	return formats, nil
}
