package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// figure is a number that the page gives, and where it is from.
type figure struct {
	phrase string // with the number between braces
	folder string // of a package
	expr   string // of its constants
}

// figures returns those of docs/operations.md.
func figures(t *testing.T) []figure {
	t.Helper()
	const here = "cmd/cartd"
	defaults := parsed(t)
	return []figure{
		{"| `at risk` | {3} |", here, "exitAtRisk"},
		{"| `failing` | {4} |", here, "exitFailing"},
		{"(`--tolerate`, {1})", here, fmt.Sprint(defaults.cluster.Tolerate)},
		{"`SLOTS` of {4096}", "internal/slots", "Count"},
		{"up to {5 s} is as it should be", "cart", "maxPause"},
		{"{20} requests a second", here, fmt.Sprint(defaults.public.rateLimit)},
		{"and {40} at once", here, fmt.Sprint(defaults.public.rateBurst)},
		{"alone, up to {24 KiB}", "cart/rules", "maxContext"},
		{"silent for {15 s}", "api", "heartbeat"},
		{"for less than {2 minutes}", "internal/node", "idleTimeout"},
		{"its place for {30 s}", "internal/node", "writeTimeout"},
		{"headers have {5 s}", "internal/node", "readHeaderTimeout"},
		{"{400} streams of events", here, "defaultClientStreams"},
		{"{50},000 new carts a day", here, "defaultDailyCarts / 1000"},
		{"{256 MiB} of writes a day", here, "defaultDailyBytes"},
		{"{16 MiB} of pages", here, "defaultPageBytes"},
		{"`/openapi.yaml` in {10 s}", "api", "pagePeriod"},
		{"counts as {16 KiB}", "api", "leastPage"},
		{"an answer of up to {4 KiB}", "internal/node/edge", "smallAnswer"},
		{"unread for {2 s}", "internal/node/edge", "smallTimeout"},
		{"waited for {100 ms}", "internal/node/edge", "2 * sweepEvery"},
		{"{32 MiB} for one network", "internal/node", "maxUnreadPerNetwork"},
		{"{256 MiB} in all", "internal/node", "maxUnread"},
		{"bodies {10 s}", "internal/node", "readTimeout"},
		{"are read {every second}", "internal/node/reload", "Every"},
		{"after more than {a second}", "api", "late"},
		{"once {a minute} at most", "internal/node/tracing", "spansLost"},
		{"`--timeout` ({3 s})", here, "adminTimeout"},
		{"asks about {every second}", "cart", "longestRest"},
		{"looked up again every {15 s}", "gossip", "rejoinEvery"},
		{"old addresses for {24 h}", "gossip", "lostFor"},
		{"waits there for {250 ms}", "cart", "contextWait"},
		{"up to {15 s} later", "gossip", "rejoinEvery"},
		{"below it for {a minute}", "gossip/replication", "forgetAfter"},
		{"given up after {2 s}", "cart/postgres", "statementTimeout"},
		{"the {5 s} that it should be", "cart", "maxPause"},
		{"waits {100 ms} for the database", "cart", "slowAfter"},
		{"waits for up to {2 s}", "cart", "loadWait"},
		{"stays below {5 s}", "cart", "maxPause"},
		{"offered again {each second}", "cart", "longestRest"},
		{"within {a second} of", "cart", "longestRest"},
		{"all of it {each second}", "cart", "longestRest"},
		{"single carts every {10 s}", "cart", "refusedTicks * tick"},
		{"single carts within {10 s}", "cart", "refusedTicks * tick"},
		{"anew after {2 s}", "cart/postgres", "emptyFor"},
		{"a write within {450 ms}", "cart", "giveUpAfter"},
		{"or {2 s} with enough nodes", "cart", "giveUpOnPeers"},
		{"replaced after {30 s}", "gossip/replication", "replaceAfter"},
		{"for {30 s} after one was lost", "gossip/replication", "replaceAfter"},
		{"In the {first minute}", "internal/status", "CatchUp"},
		{"{10 s} at most, and ask", "internal/node", "joinTimeout"},
		{"after {3 minutes}", "gossip", "splitAfter"},
		{"lacks, for {10 s} at most", "internal/node", "joinTimeout"},
		{"up to {5 s} until it reaches", "internal/node", "meetAbroadTimeout"},
		{"joins within {15 s}", "gossip", "rejoinEvery"},
		{"exceeds {64 MiB}", "gossip/replication", "defaultMaxOutbox"},
		{"after {3 s} without a sign", "gossip/replication", "deadAfter"},
		{"From {a minute} on", "gossip/replication", "maxSkew"},
		{"until it is {a day} off", "gossip/replication", "farOff"},
		{"in the {first hour} of a node", "cart", "purgeTicks * tick"},
		{"more than {5 minutes}", "cart", "maxStep"},
		{"more than one cart in {10}", "cart", "usualShare"},
		{"deleted {a day} later", "cart", "patience"},
		{"each reason every {10 s}", "gossip", "quiet"},
		{"within {2 s}, or at once", "internal/node/reload", "Every + settled"},
		{"looked at again every {30 s}", "cart/postgres", "recheckEvery"},
		{"the {37 days} that carts stay", "cart/rules", "TimeToLive + TimeToPurge"},
		{"purged {37 days} after", "cart/rules", "TimeToLive + TimeToPurge"},
		{"up to {5 s} of writes", "cart", "maxPause"},
		{"`--flush-time` ({1 minute})", here, fmt.Sprint(int64(defaults.cluster.FlushTime))},
		{"`--database-lag` ({1 minute})", here, fmt.Sprint(int64(defaults.durability.lag))},
		{"at least {32 MiB}", "cart", "minRetained"},
		{"waits {10 s} more", "cart", "standbyPatience"},
		{"{60 s} of leeway", "internal/identity", "leeway"},
		{"may have {8 KiB}", "internal/identity", "maxToken"},
		{"{32 MiB} of checked tokens", "internal/identity", "cacheBytes"},
		{"| a file | {every second}", "internal/node/reload", "Every"},
		{"| {each hour}, and", "internal/identity", "fetchEvery"},
		{"at most once {a minute}", "internal/identity", "refetchEvery"},
		{"asks every {2 s}", "internal/identity", "keylessEvery"},
		{"killed counts for {30 s}", "gossip/replication", "replaceAfter"},
		{"does not answer within {1 s}", "cart/checkout", "answerWait"},
		{"`--checkout-ttl` ({1 hour}", here, fmt.Sprint(int64(defaults.checkout.TTL))},
		{"`--abandoned-after` ({24 hours}", here, fmt.Sprint(int64(defaults.checkout.AbandonedAfter))},
		{"receiver has {15 s}", "internal/webhook", "answerTimeout"},
		{"file is read {every second}", "internal/node/reload", "Every"},
		{"no node after {48 hours}", "cart/rules", "RetryWindow"},
	}
}

// noFigures look like figures, and are advice, margins, or those of other programs.
var noFigures = []string{
	"every second or so", "processor, for 30 s", "log in to alone for 15 s", "restart each day", "looks back an hour", "and 50 s",
}

var (
	quantity    = regexp.MustCompile(`\b(\d+|an?|each|every|first) (ms|s|second|minute|h|hour|day|KiB|MiB)s?\b`)
	fencedBlock = regexp.MustCompile("(?s)```.*?```")
	unitOf      = map[string]time.Duration{
		"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "ms": time.Millisecond, "s": time.Second, "second": time.Second,
		"minute": time.Minute, "minutes": time.Minute, "h": time.Hour, "hour": time.Hour, "hours": time.Hour,
		"day": 24 * time.Hour, "days": 24 * time.Hour,
	}
)

// prose returns the page without its blocks, in one line.
func prose(t *testing.T) string {
	t.Helper()
	return strings.Join(strings.Fields(fencedBlock.ReplaceAllString(readFile(t, operations), "")), " ")
}

// TestRunbookNumbers: each duration and size on the page is that of the code.
func TestRunbookNumbers(t *testing.T) {
	text, code := prose(t), newSources(t)
	checked := slices.Clone(noFigures)
	for _, f := range figures(t) {
		before, rest, _ := strings.Cut(f.phrase, "{")
		number, after, _ := strings.Cut(rest, "}")
		checked = append(checked, before+number+after)
		count, unit, _ := strings.Cut(number, " ")
		n, err := strconv.ParseInt(count, 10, 64)
		if err != nil { // a, each, …
			n = 1
		}
		if is := code.constant(f.folder, f.expr); is != n*int64(unitOf[unit]) {
			t.Errorf("%q: %s is %d in %s", f.phrase, f.expr, is, f.folder)
		}
	}
	for _, phrase := range checked {
		if !strings.Contains(text, phrase) {
			t.Errorf("the page does not say %q", phrase)
		}
		text = strings.ReplaceAll(text, phrase, "…")
	}
	for _, at := range quantity.FindAllStringIndex(text, -1) {
		t.Errorf("no figure for %q", text[max(0, at[0]-40):at[1]])
	}
}

// TestRunbookRareMessages: the code has those messages of the page that no drill waits for. They take minutes or days to
// come, pass too soon, or are provoked by the tests of their packages.
func TestRunbookRareMessages(t *testing.T) {
	text, code := prose(t), newSources(t)
	for folder, messages := range map[string][]string{
		"internal/status": {
			"is reached by way of … alone", "none of its nodes is heard of at the port of --wan-listen", "nodes that say they are of …",
			"no node of another region answers at the addresses of --join-wan", "is back, and is being given what it lacks",
			"the keys from before stay good until a restart", "there is no checkout until the owner of the database runs cartd migrate",
		},
		"internal/node/customerkey": {"the customer keys differ, and both have made carts", "is not the one that made the customers' carts in the store"},
		"gossip":                    {"link-identity", "link-wire", "gossip-label"},
		"cart":                      {"the store has no room", "unusually many carts have expired", "await durability"},
		"cart/postgres": {
			"sslmode does not protect the connection to the database", "the password of the database is sent in plain text",
			"its tables are missing", "set pool_mode of the connection pooler …", "behind a connection pooler the URL cannot set it …",
		},
		"cart/sqlite": {"batch … cannot be read", "in the table journal: …"},
		"api":         {"rate-limited", "overloaded", "unmatched"},
	} {
		literals := code.literals(folder)
		for _, message := range messages {
			if !strings.Contains(text, "`"+message+"`") {
				t.Errorf("the page does not print %q", message)
			}
			for part := range strings.SplitSeq(message, "…") {
				if !strings.Contains(literals, strings.TrimSpace(part)) {
					t.Errorf("%s does not say %q", folder, part)
				}
			}
		}
	}
}

// sources reads what the packages of this module do not export.
type sources struct {
	t        *testing.T
	set      *token.FileSet
	standard types.Importer
	packages map[string]*types.Package
}

func newSources(t *testing.T) *sources {
	// importer.Default finds nothing in a test that was built with -trimpath.
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		file, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
		if err != nil {
			return nil, err
		}
		return os.Open(strings.TrimSpace(string(file)))
	})
	return &sources{t, token.NewFileSet(), compiled, make(map[string]*types.Package)}
}

// Import gives the package time, which is all that the constants need.
func (s *sources) Import(path string) (*types.Package, error) {
	if path != "time" {
		return nil, fmt.Errorf("%s is left out", path)
	}
	return s.standard.Import(path)
}

func (s *sources) parse(folder string) (all []*ast.File) {
	s.t.Helper()
	paths, _ := filepath.Glob(filepath.Join("..", "..", folder, "*.go")) // the pattern is well-formed
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(s.set, path, nil, parser.SkipObjectResolution)
		if err != nil {
			s.t.Fatal(err)
		}
		all = append(all, f)
	}
	return all
}

// constant evaluates an expression in a package.
func (s *sources) constant(folder, expr string) int64 {
	s.t.Helper()
	if s.packages[folder] == nil {
		lenient := types.Config{Importer: s, IgnoreFuncBodies: true, Error: func(error) {}}
		s.packages[folder], _ = lenient.Check(folder, s.set, s.parse(folder), nil) // the other imports are missed
	}
	result, err := types.Eval(s.set, s.packages[folder], token.NoPos, expr)
	if err != nil || result.Value == nil {
		s.t.Errorf("%s is no constant of %s: %v", expr, folder, err)
		return 0
	}
	n, _ := constant.Int64Val(result.Value)
	return n
}

func (s *sources) duration(folder, expr string) time.Duration {
	s.t.Helper()
	return time.Duration(s.constant(folder, expr))
}

// literals returns those of a package, one a line.
func (s *sources) literals(folder string) string {
	s.t.Helper()
	var all strings.Builder
	for _, f := range s.parse(folder) {
		for n := range ast.Preorder(f) {
			if literal, ok := n.(*ast.BasicLit); ok {
				fmt.Fprintln(&all, literal.Value)
			}
		}
	}
	return all.String()
}
