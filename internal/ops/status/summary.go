package status

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"cartd/gossip/replication"
)

// The summary fits in 100 columns and, for up to maxNodes nodes, in 25 lines.
const (
	screenWidth     = 98 // columns, leaving space for an ellipsis
	maxLines        = 25
	maxNodes        = 6
	maxFindingLines = 9
)

// WriteSummary prints the verdict, the findings and the tables of `cartd status`, and returns the worst level of any
// node. The output for three nodes fits on one screen. all holds the readings of all queried nodes, and up those of the
// nodes that responded. up must not be empty.
func WriteSummary(w io.Writer, up, all []Reading) (l Level) {
	groups := groupFindings(up, all)
	for _, g := range groups {
		l = max(l, g.Level)
	}
	quorum := quorumDescription(up)
	switch l {
	case OK:
		fmt.Fprintf(w, "ok: every acknowledged write is held by %s\n", quorum)
	case AtRisk:
		if slices.ContainsFunc(up, func(r Reading) bool { return r.Status.Carts != nil && r.Status.Carts.UnderReplicated > 0 }) {
			fmt.Fprintf(w, "at risk: writes are accepted, but some are not known to be held by %s:\n", quorum)
		} else {
			fmt.Fprintf(w, "at risk: writes are accepted and held by %s, but there are problems:\n", quorum)
		}
	case Failing:
		switch {
		case slices.ContainsFunc(groups, func(g group) bool { return g.Level == Failing && g.About != "clock" && g.About != "durability" }):
			fmt.Fprintf(w, "failing: writes get 503, because they cannot be held by %s:\n", quorum)
		case slices.ContainsFunc(groups, func(g group) bool { return g.Level == Failing && g.About == "durability" }):
			fmt.Fprintln(w, "failing: writes get 503, because too few regions can be reached:")
		default:
			fmt.Fprintln(w, "failing: writes get 503, because a node's clock is wrong:")
		}
	}
	var lines []string
	problems := slices.DeleteFunc(slices.Clone(groups), func(g group) bool { return g.Level == OK })
	for _, g := range groups {
		sharing := groups
		if g.Level != OK { // notes come last, and must not shorten a problem
			sharing = problems
		}
		withEnd := 3*len(sharing) <= maxFindingLines

		lines = append(lines, g.lines(len(all), withEnd)...)
		if len(lines) > maxFindingLines {
			lines = append(lines[:maxFindingLines-1], fmt.Sprintf("  … and more, %d findings in all: see --json", len(groups)))
			break
		}
	}
	fmt.Fprintln(w, strings.Join(append(lines, ""), "\n"))
	writeNodes(w, up)
	var footer, routine bytes.Buffer
	writeRegions(&footer, up)
	writeTotals(&footer, up)
	writePricing(&footer, up)
	writeChangeLogs(&routine, up)
	writeAudits(&routine, up)
	const fixedLines = 5  // the verdict, and an empty line and a header for each of two tables
	const linksHeader = 2 // omitted if no link fits
	free := maxLines - fixedLines - len(lines) - len(up) - bytes.Count(footer.Bytes(), []byte("\n"))
	// The routine lines give way only to a screenful of problems.
	if n := bytes.Count(routine.Bytes(), []byte("\n")); n <= free+linksHeader || l == OK || len(up) > maxNodes {
		free -= n
		_, _ = routine.WriteTo(&footer)
	}
	writeLinks(w, up, free)
	_, _ = footer.WriteTo(w) // errors are ignored, as in table.flush
	return l
}

// group is a finding that one or more nodes have in similar words. It has the first node's text.
type group struct {
	Finding
	at    string // address of the first node
	nodes int
}

// groupFindings groups the similar findings of all nodes, adds findings for the nodes that did not respond and for
// releases and settings that differ, and sorts the result worst first.
func groupFindings(up, all []Reading) (groups []group) {
	add := func(f Finding, at string) {
		same := func(g group) bool {
			return g.Level == f.Level && g.About == f.About && g.at != at && similar(g.Says, f.Says)
		}
		if i := slices.IndexFunc(groups, same); i >= 0 {
			groups[i].nodes++
			return
		}
		groups = append(groups, group{f, at, 1})
	}
	for _, r := range up {
		for _, f := range Judge(r.Status) {
			add(f, r.Address)
		}
	}
	for _, r := range all {
		if r.Err != nil {
			add(Finding{Level: AtRisk, About: "no answer", Says: r.Err.Error()}, "")
		}
	}
	for _, f := range slices.Concat(compareReleases(up), compareSettings(up)) {
		add(f, "")
	}
	slices.SortStableFunc(groups, func(a, b group) int { return cmp.Compare(b.Level, a.Level) })
	return groups
}

// similar reports whether two findings differ only in counts, durations or the local address of a connection.
func similar(a, b string) bool {
	number := func(word string) bool {
		return word[0] >= '0' && word[0] <= '9' && !strings.Contains(strings.TrimRight(word, ":"), ":") // addresses must match exactly
	}
	return slices.EqualFunc(strings.Fields(a), strings.Fields(b), func(a, b string) bool {
		_, farA, connection := strings.Cut(a, "->")
		_, farB, _ := strings.Cut(b, "->")
		bothNumbers := number(a) && number(b)
		sameFarEnd := connection && farA == farB
		return a == b || bothNumbers || sameFarEnd
	})
}

// aboutDatabases lists the subjects of the findings that end in the error of a database.
var aboutDatabases = []string{"database", "disk", "ledger"}

// lines formats the finding in at most two lines. If withEnd is set, a longer finding gets a third line with its end,
// where a wrapped error has its cause. Otherwise a finding about a database has its end in the second line. Advice to give up a region is never shortened, because it is unsafe without its
// conditions. asked is the number of queried nodes.
func (g group) lines(asked int, withEnd bool) []string {
	where := ""
	switch {
	case g.nodes > 1:
		where = fmt.Sprintf("at %d of %d nodes: ", g.nodes, asked)
	case asked > 1 && g.at != "":
		where = g.at + ": "
	}
	const margin = 13
	var lines []string
	line := fmt.Sprintf("  %-9s ", g.About)
	for word := range strings.FieldsSeq(where + g.String()) { // also removes the line breaks in errors
		if long := []rune(word); len(long) > screenWidth-margin {
			word = string(long[:screenWidth-margin-1]) + "…"
		}
		if utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) > screenWidth {
			lines = append(lines, line)
			line = strings.Repeat(" ", margin-1)
		}
		line += " " + word
	}
	lines = append(lines, line)
	switch {
	case len(lines) <= 2, len(lines) == 3 && withEnd:
		return lines
	case strings.Contains(g.Says, forgetCommand), strings.Contains(g.Says, checkSales):
		return lines
	case !withEnd && !slices.Contains(aboutDatabases, g.About):
		return []string{lines[0], lines[1] + " …"}
	}

	start := []string{lines[0], lines[1] + " …"}
	if !withEnd {
		start = []string{lines[0] + " …"}
	}
	end := strings.Fields(strings.Join(lines[len(lines)-2:], " "))
	for margin+utf8.RuneCountInString(strings.Join(end, " ")) > screenWidth {
		end = end[1:]
	}
	return append(start, strings.Repeat(" ", margin)+strings.Join(end, " "))
}

func writeNodes(w io.Writer, up []Reading) {
	place := "ZONE"
	if slices.ContainsFunc(up, func(r Reading) bool { return len(r.Status.Regions) > 0 }) {
		place = "REGION"
	}
	t := newTable(w, "NODE", place, "STATE", "READY", "LINKED", "NEED", "SLOTS", "STORE", "CARTS", "UNSAVED", "OLDEST", "DAMAGED")
	for _, r := range up {
		doc := r.Status
		name, zone, state := r.Address, "", "alone"
		if doc.Node != nil {
			name, zone, state = ShortName(doc.Node.Name), doc.Node.Zone, doc.Node.stateColumn()
			if place == "REGION" {
				zone = strings.TrimSuffix(doc.Node.Region+"/"+zone, "/")
			}
		}
		row := []string{name, zone, state, "no", "", "", ""}
		if doc.Ready {
			row[3] = "yes"
		}
		if doc.Node != nil {
			row[4], row[5] = strconv.Itoa(doc.Linked), strconv.Itoa(doc.Needed)
		}
		if p := doc.Slots; p != nil {
			row[6] = strconv.Itoa(p.Own)
			if p.Held > 0 {
				row[6] += fmt.Sprintf("+%d", p.Held)
			}
		}
		if c, s := doc.Carts, doc.Store; c != nil && s != nil {
			row = append(row, s.state(), strconv.FormatInt(c.Resident, 10), strconv.Itoa(c.Unsaved),
				InWords(seconds(c.OldestUnsaved)), strconv.Itoa(s.Damaged))
		}
		t.row(row...)
	}
	t.flush()
}

// state returns the STORE cell.
func (s *Store) state() string {
	switch {
	case !s.Reachable:
		return "away"
	case !s.StalledSince.IsZero():
		return "stalled"
	case !s.EmptiedSince.IsZero():
		return "emptied"
	}
	return "ok"
}

// writeLinks prints the table of links in at most limit lines, plus its header. If not all links fit, it prefers those
// that are down or have the oldest backlog.
func writeLinks(w io.Writer, up []Reading, limit int) {
	type row struct {
		from string
		Link
	}
	var rows []row
	for _, r := range up {
		for _, l := range r.Status.Links {
			if !r.Status.replaced(l) {
				rows = append(rows, row{ShortName(r.Status.Node.Name), l})
			}
		}
	}
	omitted := 0
	if len(rows) > limit {
		slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(b.severity(), a.severity()) })
		omitted = len(rows) - max(0, limit-1)
		rows = rows[:len(rows)-omitted]
	}
	if len(rows) == 0 {
		return
	}
	fmt.Fprintln(w)
	t := newTable(w, "LINK FROM", "TO", "IS", "ROUND TRIP", "BACKLOG", "CLOCK")
	for _, r := range rows {
		t.row(append([]string{r.from, ShortName(r.Peer)}, linkColumns(r.Link)...)...)
	}
	t.flush()
	if omitted > 0 {
		fmt.Fprintf(w, "… and %d healthier links\n", omitted)
	}
}

// severity ranks links for display. A link that is down ranks highest, and the others rank by their lag.
func (l *Link) severity() float64 {
	if !l.Up {
		return math.Inf(1)
	}
	return l.Lag
}

func writeTotals(w io.Writer, up []Reading) {
	var total Carts
	var forwards Forwards
	for _, r := range up {
		if c := r.Status.Carts; c != nil {
			total.AckedByPeers += c.AckedByPeers
			total.AckedByDatabase += c.AckedByDatabase
			total.NotDurable += c.NotDurable
			total.AskedAbroad += c.AskedAbroad
		}
		forwards.Forwarded += r.Status.Forwards.Forwarded
		forwards.TakenOver += r.Status.Forwards.TakenOver
		forwards.ForOthers += r.Status.Forwards.ForOthers
	}
	fmt.Fprintf(w, "\nwrites since startup: %d held by nodes, %d by the %s, %d rejected with 503",
		total.AckedByPeers, total.AckedByDatabase, up[0].Status.storeName(), total.NotDurable)
	if total.AskedAbroad > 0 {
		fmt.Fprintf(w, "; %d cross-region", total.AskedAbroad)
	}
	fmt.Fprintln(w)
	if forwards != (Forwards{}) {
		fmt.Fprintf(w, "forwarding: %d sent to owners, %d served for other nodes, %d served without an owner\n",
			forwards.Forwarded, forwards.ForOthers, forwards.TakenOver)
	}
}

// writePricing prints one line with the totals of each of the shop's endpoints that any node has, and one for payments.
func writePricing(w io.Writer, up []Reading) {
	type totals struct {
		configured       bool
		requests, failed int64
		seconds          float64
		hits, lookups    int64
	}
	var catalog, quote, payment totals
	var payments Payments
	for _, r := range up {
		if c := r.Status.Checkout; c != nil {
			payments.Started += c.Payments.Started
			payments.Completed += c.Payments.Completed
			payments.Failed += c.Payments.Failed
			payments.Pending = max(payments.Pending, c.Payments.Pending) // all nodes count the same ledger
		}
		p := r.Status.Pricing
		if p == nil {
			continue
		}
		quote.hits += int64(p.CachedQuotes)
		quote.lookups += int64(p.Quotes)
		if c := p.Cache; c != nil {
			catalog.hits += c.Hits
			catalog.lookups += c.Hits + c.Expired + c.Misses
		}
		for _, e := range p.Endpoints {
			t := &quote
			switch e.Name {
			case "catalog":
				t = &catalog
			case PaymentEndpoint:
				t = &payment
			}
			t.configured = t.configured || !p.Sample || e.Requests > 0
			t.requests, t.seconds = t.requests+e.Requests, t.seconds+e.Seconds
			for _, n := range e.Errors {
				t.failed += n
			}
		}
	}
	write := func(name string, t totals) {
		if !t.configured {
			return
		}
		fmt.Fprintf(w, "%s endpoint: %d requests, %d failed", name, t.requests, t.failed)
		if t.requests > 0 {
			fmt.Fprintf(w, ", %s on average", InWords(seconds(t.seconds/float64(t.requests))))
		}
		if t.lookups > 0 {
			fmt.Fprintf(w, "; %d%% cache hits", 100*t.hits/t.lookups)
		}
		fmt.Fprintln(w)
	}
	write("catalog", catalog)
	write("quote", quote)
	write(PaymentEndpoint, payment)
	if payments != (Payments{}) {
		fmt.Fprintf(w, "payment attempts: %d started, %d completed, %d failed; %d pending\n",
			payments.Started, payments.Completed, payments.Failed, payments.Pending)
	}
}

// route aggregates the queried nodes' reports on the connection from one region to another.
type route struct {
	nodes, reachable int
	duration         time.Duration // shortest time since reachability changed, each by the node's own clock
	roundTrip        float64
	lag              float64
	links, up        int
	crossings        replication.Crossings
	needSync         int
}

// add includes one node's report on the remote region r.
func (rt *route) add(doc *Document, r *Region) {
	if duration := doc.since(r.Since); rt.nodes == 0 || duration < rt.duration {
		rt.duration = duration
	}
	rt.nodes++
	if r.Reachable {
		rt.reachable++
	}
	fastest := rt.roundTrip == 0 || r.RoundTrip < rt.roundTrip
	if r.RoundTrip > 0 && fastest {
		rt.roundTrip = r.RoundTrip
	}
	rt.lag = max(rt.lag, r.Lag)
	if doc.Node.Bridge {
		rt.links += len(r.Bridges)
		rt.up += r.Linked()
	}
	rt.crossings.Sent += r.Crossings.Sent
	rt.crossings.Received += r.Crossings.Received
	rt.crossings.Dropped += r.Crossings.Dropped
	rt.needSync += r.NeedSync
}

// columns returns the cells that follow the two region names.
func (rt *route) columns() []string {
	is, roundTrip, lag, links := "reached", "", "", ""
	switch rt.reachable {
	case 0:
		is = "cut off"
	case rt.nodes:
	default:
		is = fmt.Sprintf("%d of %d", rt.reachable, rt.nodes)
	}
	if rt.roundTrip > 0 {
		roundTrip = InWords(seconds(rt.roundTrip))
	}
	if rt.lag > 0 {
		lag = InWords(seconds(rt.lag))
	}
	if rt.links > 0 {
		links = fmt.Sprintf("%d of %d", rt.up, rt.links)
	}
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	return []string{
		is, InWords(rt.duration.Truncate(time.Second)), roundTrip, lag, links,
		number(rt.crossings.Sent), number(rt.crossings.Received), number(rt.crossings.Dropped), strconv.Itoa(rt.needSync),
	}
}

// writeRegions prints the table of regions, with one line per direction.
func writeRegions(w io.Writer, up []Reading) {
	routes := make(map[string]route) // keyed by both region names
	for _, r := range up {
		doc := r.Status
		for i := range doc.Regions {
			name := doc.Node.Region + " " + doc.Regions[i].Region
			rt := routes[name]
			rt.add(doc, &doc.Regions[i])
			routes[name] = rt
		}
	}
	if len(routes) == 0 {
		return
	}
	fmt.Fprintln(w)
	t := newTable(w, "REGION", "OTHER", "IS", "FOR", "ROUND TRIP", "LAG", "LINKS", "SENT", "RECEIVED", "DROPPED", "TO SYNC")
	for _, name := range slices.Sorted(maps.Keys(routes)) {
		rt := routes[name]
		t.row(append(strings.Fields(name), rt.columns()...)...)
	}
	t.flush()
}
