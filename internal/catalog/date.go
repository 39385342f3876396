package catalog

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// timeLayouts lists the accepted time-of-day formats, each with the length of the period that it denotes, or 0 for a
// calendar day.
var timeLayouts = []struct {
	layout string
	lasts  time.Duration
}{
	{"", 0},
	{" 15:04:05", time.Second},
	{" 15:04", time.Minute},
	{" 15:04Z0700", time.Minute},
	{" 15:04Z07:00", time.Minute},
	{" 15:04:05Z0700", time.Second},
	{" 15:04:05Z07:00", time.Second},
}

// dateOrders is a bit set of the orders of day and month in dates with slashes.
type dateOrders uint8

const (
	dayFirst dateOrders = 1 << iota
	monthFirst
)

// period is the day, minute or second that a date denotes.
type period struct{ begins, ends time.Time }

// readDate returns the start and end of the period that text denotes, or zero times if text is empty. If day and month
// could be swapped, it uses the order of the file's other dates.
func (r *reader) readDate(f field, text string) (begins, ends time.Time) {
	if text == "" || text == "0" || isDash(text) || strings.HasPrefix(text, "0000-00-00") { // the last is MySQL's empty date
		return begins, ends
	}
	if isUnixTime(text) {
		seconds, _ := strconv.ParseInt(text, 10, 64)
		begins = time.Unix(seconds, 0).UTC()
		return begins, begins.Add(time.Second)
	}
	text = strings.Replace(text, "T", " ", 1)
	p, ok := r.parseDate(text, "2006-1-2", "2006/1/2", "2.1.2006", "2 Jan 2006")
	if ok {
		return p.begins, p.ends
	}
	byDay, dayFits := r.parseDate(text, "2/1/2006", "2/1/06")
	byMonth, monthFits := r.parseDate(text, "1/2/2006", "1/2/06")
	var order dateOrders
	switch {
	case dayFits && monthFits && byDay.begins.Equal(byMonth.begins):
		order = dayFirst
	case dayFits && monthFits:
		order, r.undated = cmp.Or(r.dateOrders, r.createdOrders), true
	case dayFits:
		order = r.noteOrder(dayFirst)
	case monthFits:
		order = r.noteOrder(monthFirst)
	}
	switch order {
	case dayFirst:
		return byDay.begins, byDay.ends
	case monthFirst:
		return byMonth.begins, byMonth.ends
	}
	const remedy = "use a format such as 2026-11-30 or 2026-11-30T23:59+01:00"
	switch {
	case !r.layout.inferred[f]:
		r.fault(f, "this is not a date, or its day and month are ambiguous; "+remedy)
	case dayFits && monthFits:
		r.tally(f, "the day and month are ambiguous, so the longer sale applies; "+remedy)
		if byDay.begins.Before(byMonth.begins) {
			return byDay.begins, byMonth.ends
		}
		return byMonth.begins, byDay.ends
	default:
		r.tally(f, "this is not a date, so it does not limit the sale; "+remedy)
	}
	return begins, ends
}

// midnight matches the end of a date whose time is midnight without an offset. A spreadsheet saves that time as 0:00.
var midnight = regexp.MustCompile(`[ T]0?0:00(:00(\.0+)?)?$`)

// withoutMidnight makes a date at midnight denote the whole day. Other text is unchanged.
func withoutMidnight(text string) string { return midnight.ReplaceAllString(text, "") }

// isUnixTime reports whether text is a number of seconds since 1970, as WordPress stores the dates of a sale.
func isUnixTime(text string) bool { return len(text) == 10 && !strings.ContainsFunc(text, notDigit) }

// noteOrder records and returns the order of a date. It requests another pass if that may affect an earlier row.
func (r *reader) noteOrder(order dateOrders) dateOrders {
	r.revised = r.revised || r.undated && r.dateOrders&order == 0
	r.dateOrders |= order
	return order
}

// noteCreation records the order of day and month in the current row's creation date, if it shows one. A shop may have
// too few sales for their own dates to show it.
func (r *reader) noteCreation() {
	first, rest, _ := strings.Cut(r.cell(created), "/")
	second, _, ok := strings.Cut(rest, "/")
	var order dateOrders
	switch {
	case !ok || len(first) > 2 || len(second) > 2:
	case len(first) == 2 && first > "12":
		order = dayFirst
	case len(second) == 2 && second > "12":
		order = monthFirst
	}
	r.revised = r.revised || r.undated && order&^r.createdOrders != 0
	r.createdOrders |= order
}

// parseDate parses text with the first layout of days that fits. The default zone is UTC, so that all nodes agree.
func (r *reader) parseDate(text string, days ...string) (period, bool) {
	for _, day := range days {
		for _, c := range timeLayouts {
			t, err := time.ParseInLocation(day+c.layout, text, cmp.Or(r.Zone, time.UTC))
			switch {
			case err != nil:
			case c.lasts > 0:
				return period{t, t.Add(c.lasts)}, true
			default:
				date, _ := time.Parse(day, text)
				return period{startOfDay(date, t.Location()), startOfDay(date.AddDate(0, 0, 1), t.Location())}, true
			}
		}
	}
	return period{}, false
}

// startOfDay returns the first instant of a date in a zone. That is not midnight if daylight saving time skips it.
func startOfDay(date time.Time, zone *time.Location) time.Time {
	t := time.Date(date.Year(), date.Month(), date.Day(), 0, 0, 0, 0, zone)
	if t.Day() != date.Day() {
		_, t = t.ZoneBounds()
	}
	return t
}
