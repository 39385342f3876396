package handbook

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// figure links a number in the docs to the constant that it comes from.
type figure struct {
	phrase string // text in the docs, with the number in braces
	folder string // the package's directory
	expr   string // a constant expression in that package
}

// figures lists the numbers in the pages that prose returns.
func figures(t *testing.T) []figure {
	t.Helper()
	const here = "internal/cli"
	const halfRetentionInDays = "Retention/2 - Retention/2 % (24 * 3600 * 1000000000)" // rounded down
	defaults := harness.ServeConfig(t)
	ledgerConns := newSources(t).constant("internal/base/pg", "dbConns")
	return []figure{
		{"risk` (exit code {3}", here, "exitAtRisk"},
		{"`failing` (exit code {4}", here, "exitFailing"},
		{"owns, out of {4096}", "internal/base/slots", "Count"},
		{"is gone` for {a minute}", "gossip/replication", "forgetAfter"},
		{"for at most {10 s}", "internal/node", "joinTimeout"},
		{"to be ready | Allow {10 s}", "internal/node", "joinTimeout"},
		{"instead of {2 s}", "internal/node", "localPeerTimeout"},
		{"the server's address, for {a minute}", "cart/checkout/postgres", "diskFullFor"},
		{"is-in-use) within about {30 s}", "internal/node", "(copyAdvances + 1) * checkPeriod"},
		{"have been gone for {30 s}", "gossip/internal/samedb", "RefusalLasts"},
		{"the fingerprint can be {10 s}", "internal/node", "saveLedgerFingerprintEvery"},
		{"makes one every {10 s}", "gossip/internal/samedb", "SampleEvery"},
		{"waits up to {5 s}", "internal/node", "remotePeerTimeout"},
		{"It joins within {15 s}", "gossip", "rejoinEvery"},
		{"a write within {450 ms}", "cart/internal/flush", "GiveUpAfter"},
		{"(or {2 s}", "cart/internal/flush", "GiveUpOnPeers"},
		{"the server closes it, for up to {15 s}", "internal/base/pg", "driverDrain"},
		{"take up to {15 s} to follow a failover", "internal/base/pg", "driverDrain"},
		{"time out after {2 s}", "internal/base/pg", "statementTimeout"},
		{"returns 503 after {2 s}", "cart/internal/source", "LoadWait"},
		{"nodes retry {every second}", "cart/internal/commit", "MaxRetryDelay"},
		{"single rejected carts every {10 s}", "cart/internal/resident", "QuarantineTicks * clock.Tick"},
		{"a shop's first {37 days}", "cart/rules", "TimeToLive + TimeToPurge"},
		{"A guest's | {37 days}", "cart/rules", "TimeToLive + TimeToPurge"},
		{"A customer's | {97 days}", "cart/rules", "CustomerTimeToLive + TimeToPurge"},
		{"and at least {7 days} after the stop", "cart/rules", "TimeToPurge"},
		{"could not be read | {7 days}", "cart/rules", "TimeToPurge"},
		{"It shows a rollback for {182 days}", "cart/checkout", halfRetentionInDays},
		{"before a stop | For {182 days}", "cart/checkout", halfRetentionInDays},
		{"are sure to count [for {45 days}", "cart/rules", "cutoffWait * 24 * 3600 * 1000000000"},
		{"They count for {24 hours}", "internal/jwtauth", "maxSavedAge"},
		{"nodes resume within {a second}", "cart/internal/commit", "MaxRetryDelay"},
		{"inspect all listed servers every {5 s}", "internal/base/pg/primary", "surveyEvery"},
		{"are rechecked every {30 s}", "cart/postgres", "recheckEvery"},
		{"is replaced after {30 s}", "gossip/replication", "replaceAfter"},
		{"is dropped after {3 s}", "gossip/replication", "deadAfter"},
		{"A backlog above {64 MiB}", "gossip/replication", "defaultMaxOutbox"},
		{"node that is {a minute}", "gossip/replication", "maxSkew"},
		{"the limit is {a day}", "gossip/replication", "maxDatabaseSkew"},
		{"off, or for {an hour}", "cart/internal/purge", "RoundTicks * clock.Tick"},
		{"of more than {5 minutes}", "cart/internal/clock", "MaxStep"},
		{"one cart in {10}", "cart/internal/purge", "largePurgeRatio"},
		{"purge waits for {a day}", "cart/internal/purge", "LargePurgeDelay"},
		{"`reason`, at most every {10 s}", "gossip", "rejectionLogInterval"},
		{"`cause`, at most every {10 s}", "internal/backend", "logEvery"},
		{"node reloads within {2 s}", "internal/node/reload", "Every + settleTime"},
		{"is normal for {a minute}", "internal/ops/status", "CatchUp"},
		{"its members` after {3 minutes}", "gossip", "splitAfter"},
		{"still counts for {30 s}", "gossip/replication", "replaceAfter"},
		{"takes more than {45 days}", "cart/rules", "cutoffWait * 24 * 3600 * 1000000000"},
		{"Once {a day}", "cart/internal/audit", "passEvery"},
		{"pass that takes over {a day}", "cart/internal/audit", "passEvery"},
		{"prints the progress every {10 s}", here, "auditReportEvery"},
		{"At the default of {250} carts a second", "cart/internal/audit", "DefaultRate"},
		{"cut off for more than {48 hours}", "cart/internal/repair", "RemoteLogAge"},
		{"keep trying for {48 hours}", "cart/rules", "RetryWindow"},
		{"are resolved every {15 s}", "gossip", "rejoinEvery"},
		{"are tried for {24 h}", "gossip", "lostFor"},
		{"and look again {every second}", "cart/internal/commit", "MaxRetryDelay"},
		{"for `--database-lag` (default {1 minute}", here, fmt.Sprint(int64(defaults.DatabaseLag))},
		{"`--memory` (at least {32 MiB}", "cart/internal/resident", "minRetained"},
		{"offers them to other nodes every {5 s}", "cart/internal/flush", "ResendAfter"},
		{"A cart has {16} failed writes", "cart/internal/resident", "MaxFailedEdits"},
		{"node waits another {10 s}", "cart/internal/failover", "LongStandbyWait"},
		{"of up to {24 KiB}", "cart/rules", "maxContext"},
		{"for more than {15 s}", "api", "heartbeat"},
		{"which is after {2 minutes}", "internal/node", "idleTimeout"},
		{"shows the address for {an hour}", "internal/node", "sharingShownFor"},
		{"When {16} different shoppers", "api", "manyShoppers"},
		{"| Rate of {20}", here, fmt.Sprint(defaults.Public.Guard.Rate)},
		{"second, burst of {40}", here, fmt.Sprint(defaults.Public.Guard.Burst)},
		{"| `streams` | {400}", here, "defaultClientStreams"},
		{"| `carts` | {50}", here, "defaultDailyCarts / 1000"},
		{"| `payments` | {500}", here, "defaultDailyPayments"},
		{"| `bytes` | {256 MiB}", here, "defaultDailyBytes"},
		{"| `pages` | {16 MiB}", here, "defaultPageBytes"},
		{"and `/openapi.yaml` in {10 s}", "api", "pagePeriod"},
		{"counting at least {16 KiB}", "api", "minPageCharge"},
		{"Slow clients get {5 s}", "internal/node", "readHeaderTimeout"},
		{"to send headers, {10 s}", "internal/node", "readTimeout"},
		{"the body and {30 s}", "internal/node", "writeTimeout"},
		{"exceed {32 MiB}", "internal/node", "maxUnreadPerNetwork"},
		{"per network or {256 MiB}", "internal/node", "maxUnread"},
		{"file is reread {every second}", "internal/node/reload", "Every"},
		{"loopback) is fetched {every hour}", "internal/jwtauth", "fetchEvery"},
		{"at most once in {10 s}", "internal/jwtauth", "refetchEvery"},
		{"request waits up to {1 s} for that fetch", "internal/jwtauth", "fetchWait"},
		{"keys tries again {every minute}", "internal/jwtauth", "retryEvery"},
		{"and retries every {2 s}", "internal/jwtauth", "keylessEvery"},
		{"fetched more than {24 hours} ago", "internal/jwtauth", "maxSavedAge"},
		{"which takes {10 s} if the provider", "internal/jwtauth", "fetchTimeout"},
		{"caches up to {32 MiB}", "internal/jwtauth", "cacheBytes"},
		{"checkouts wait for {1 s}", "cart/checkout", "DefaultTimeout"},
		{"`connect_timeout` in the URL | {5 s}", "internal/base/pg", "dbConnectTimeout"},
		{"recording events for {an hour}", "cart/checkout/sqlledger", "forgetSendersAfter"},
		{"A node opens up to {7}", "cart/postgres", "writers + defaultReaders"},
		{"connections for carts, {8}", "internal/base/pg", "dbConns"},
		{"nine nodes need {145}", "cart/postgres", fmt.Sprintf("9*(writers+defaultReaders+%d) + 10", ledgerConns)},
		{"retains up to {64 MiB}", "cart/checkout/sqlledger", "maxRetained"},
		{"`--memory`, at most {128 MiB}", here, "maxBallast"},
		{"Connections for carts wait at most {2 s}", "internal/base/pg", "defaultConnectTimeout"},
		{"A node, after {1 hour}", "cart/internal/repair", "LocalLogAge"},
		{"or {48 hours} with several regions", "cart/internal/repair", "RemoteLogAge"},
		{"A node, after {35 days}", "cart/store", "ErasureLogAge"},
		{"The purge, after {48 hours}", "cart/rules", "RetryWindow"},
		{"on every request for {5 minutes}", "cart/internal/lease", "WaryTime"},
		{"A node notices within about {30 s}", "cart/postgres", "labelEvery"},
		{"comes back within about {30 s}", "cart/postgres", "labelEvery"},
		{"node counts for {30 s}", "gossip/replication", "replaceAfter"},
		{"Wait {30 s} after the last restart", "gossip/replication", "replaceAfter"},
		{"that takes over {a second}", "api", "slowRequest"},
		{"origin at most once {a minute}", "api", "warnEvery"},
		{"most one warning {a minute}", "internal/node/tracing", "lossLogEvery"},
		{"files are read again {every minute}", "internal/base/httppool", "MaxAge"},
		{"on a connection for at most {a minute}", "internal/base/httppool", "MaxAge"},
		{"other nodes for about {2 s}", "internal/base/pg", "stallLimit + reapPause"},
		{"an idle transaction after {1500 ms}", "internal/base/pg", "stallLimit"},
		{"intervals that grow to {10 minutes}", "cart/internal/pull", "maxRejectedDelay"},
		{"payment call always gets {10 s}", "cart/checkout/payment", "CallTimeout"},
		{"the oldest has waited {5 minutes}", "internal/ops/status", "lateRefund"},
		{"keep trying, at least every {10 minutes}", "cart/checkout", "MaxWatchInterval"},
		{"listing a payment after {30 days}", "cart/checkout", "RefundReviewPeriod"},
		{"keeps its units for only {7 days}", "cart/checkout", "LatePayment"},
		{"in a copy that is over {7 days}", "cart/checkout", "LatePayment"},
		{"With a delay below {3 s}", "api/overload", "minEarlyDelay"},
		{"served most requests for about {20 s}", "api/overload", "settlingPeriod"},
		{"otherwise after about {2 minutes}", "api/overload", "earlyPeriod"},
		{"until about {300} are left", "api/overload", "shortQueue"},
		{"refuses more than {25} requests for each", "api/overload", "saturatedRefusals"},
		{"The Go client retries for {10 s}", "api/client", "defaultRetryTimeout"},
		{"get a summary every {10 s}", "api/overload", "summaryInterval"},
		{"get 503 `overloaded` after {5 s}", "api/overload", "MaxDelay"},
		{"lost more than {a minute} before", "internal/node", "zoneLossWindow"},
		{"was idle for {48 hours}", "cart/rules", "RetryWindow"},
		{"reports progress every {10 s}", "internal/ops/restore", "progressInterval"},
		{"client has been unreachable for {45 s}", "internal/base/pg", "silenceLimit"},
		{"`tcp_keepalives_idle` | {20 s}", "internal/base/pg", "keepAliveIdle"},
		{"`tcp_keepalives_interval` | {5 s}", "internal/base/pg", "keepAliveInterval"},
		{"`tcp_keepalives_count` | {5}", "internal/base/pg", "keepAliveCount"},
		{"`tcp_user_timeout` | {45 s}", "internal/base/pg", "silenceLimit"},
		{"expired more than {7 days} ago", "cart/rules", "TimeToPurge"},
		{"change-log), that takes {a minute}", "cart/internal/repair", "ScanEvery"},
		{"erasures of the {35 days}", "cart/store", "ErasureLogAge"},
		{"each erasure for {35 days}", "cart/store", "ErasureLogAge"},
		{"point is more than {48 hours} back", "cart/internal/repair", "RemoteLogAge"},
		{"That takes {a minute} for up to", "cart/internal/repair", "ScanEvery"},
		{"and a second for every further {250}", "cart/internal/repair", "RecheckRate"},
		{"requests, which can take {25 s}", "cart/checkout/payment", "RequestTimeout"},
	}
}

// noFigures are phrases whose numbers have no constant in cartd: advice, safety margins, or settings of other programs.
var noFigures = []string{
	"PgBouncer waits 15 s", "clears after an hour", "an hour without another double sale", "plus 50 s", "wait 3 s", "wait 30 s",
	"to another machine every day", "From a second server", "A ConfigMap holds at most 1 MiB",
	"Allows the node 2 minutes", "hangs for 30 s, is restarted after 5 s", // the systemd unit
	"with defaults of 15 s, 15 s", "open connections last at most an hour", // pgx
	"| 256 MiB | 51 MiB |", "| 512 MiB | 153 MiB |", "| 358 MiB |", "| 768 MiB |", // computed, as tested in internal/cli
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

// prose returns the operators' pages as a single line, without their code blocks.
func prose(t *testing.T) string {
	t.Helper()
	var pages strings.Builder
	for _, name := range []string{
		"operations.md", "restart.md", "recovery.md", "backup.md", "observability.md", "reference/status.md", "reference/backups.md",
		"deployment.md", "platforms.md", "cluster.md", "regions.md", "postgresql.md", "reference/deployment.md", "reference/database.md",
		"proxies.md", "reference/network.md", "login.md", "reference/login.md", "upgrading.md", "reference/older-releases.md",
	} {
		pages.WriteString(testutil.ReadFile(t, "docs", name))
	}
	return strings.Join(strings.Fields(fencedBlock.ReplaceAllString(pages.String(), "")), " ")
}

func TestDocumentedContextWait(t *testing.T) {
	wait := time.Duration(newSources(t).constant("cart/internal/resident", "ContextWait"))
	phrase := fmt.Sprintf("waits %d ms", wait.Milliseconds())
	for _, page := range []string{"docs/merge-rules.md", "docs/architecture.md"} {
		if !strings.Contains(strings.ToLower(testutil.ReadFile(t, page)), phrase) {
			t.Errorf("%s does not contain %q", page, phrase)
		}
	}
}

// TestRunbookNumbers checks that every duration and size in the operators' pages matches the code.
func TestRunbookNumbers(t *testing.T) {
	text, code := prose(t), newSources(t)
	checked := slices.Clone(noFigures)
	for _, f := range figures(t) {
		before, rest, _ := strings.Cut(f.phrase, "{")
		number, after, _ := strings.Cut(rest, "}")
		checked = append(checked, before+number+after)
		count, unit, _ := strings.Cut(number, " ")
		n, err := strconv.ParseInt(count, 10, 64)
		if err != nil { // a word such as "a" or "every"
			n = 1
		}
		if got := code.constant(f.folder, f.expr); got != n*int64(unitOf[unit]) {
			t.Errorf("the docs say %q, but %s is %d in %s", f.phrase, f.expr, got, f.folder)
		}
	}
	for _, phrase := range checked {
		if !strings.Contains(text, phrase) {
			t.Errorf("no page contains %q", phrase)
		}
		text = strings.Replace(text, phrase, "…", 1)
	}
	for _, at := range quantity.FindAllStringIndex(text, -1) {
		t.Errorf("the number in %q is not checked; add it to figures or noFigures", text[max(0, at[0]-40):at[1]])
	}
}

// TestRunbookRareMessages checks that the code contains the documented messages that no drill waits for. These messages
// take minutes or days to appear, disappear too quickly, or are provoked by their own packages' tests.
func TestRunbookRareMessages(t *testing.T) {
	text, code := prose(t)+testutil.ReadFile(t, "docs/reference/security.md"), newSources(t)
	for folder, messages := range map[string][]string{
		"internal/ops/status": {
			"is reachable only through …", "no gossip from its nodes arrives", "nodes that claim region … but are not its members",
			"… responds at the --join-wan addresses", "regions not seen since startup", "disabled until a remote region is reached",
			"not fully upgraded when last seen", "new features are disabled until these are upgraded: …", "cannot be opened",
			"using the previous keys", "until the database owner runs cartd migrate",
			"until all regions have reported their ledger", "comparing all carts once",
			"a standalone node shares the database with a running region",
		},
		"internal/node":             {"the ledger has two primaries"},
		"internal/node/customerkey": {"two different customer keys have both created carts", "is not the key that created the customer carts"},
		"gossip":                    {"link-identity", "link-wire", "gossip-label"},
		"cart/internal/purge":       {"unusually many carts have expired", "delaying the purge to spare carts"},
		"cart/internal/resident":    {"await durability"},
		"cart/store":                {"store unavailable"},
		"cart/postgres":             {"the cart tables are missing"},
		"internal/base/pg": {
			"sslmode does not verify the database server", "the database password was sent in plain text", "… connection pooler …",
		},
		"migrations/additions": {"this role may not add"},
		"cart/sqlite":          {"cannot read …; the file contains acknowledged changes", "in the journal table: …"},
		"api":                  {"rate-limited", "overloaded", "unmatched", "has reached a daily limit"},
	} {
		literals := code.literals(folder)
		for _, message := range messages {
			if !strings.Contains(text, "`"+message+"`") {
				t.Errorf("no page quotes %q", message)
			}
			for part := range strings.SplitSeq(message, "…") {
				if !strings.Contains(literals, strings.TrimSpace(part)) {
					t.Errorf("no string literal in %s contains %q", folder, part)
				}
			}
		}
	}
}
