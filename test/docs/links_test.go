package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// TestLinks checks the links in all Markdown files. It also checks the pages and headings that any other file mentions,
// such as in comments, messages, alerts or the OpenAPI file. It does not follow links to other sites.
func TestLinks(t *testing.T) {
	for _, link := range deadLinks(t, os.DirFS(repository)) {
		t.Error("dead link:", link)
	}
}

const runbook = "docs/operations.md"

// releasedAlertAnchors are the runbook's anchors that the alert rules of earlier releases link to. Operators keep their
// copy of those rules across upgrades.
var releasedAlertAnchors = strings.Fields(`
	a-cart-is-in-doubt a-cart-still-has-what-was-sold a-clock-is-off a-copy-of-the-ledger-is-in-use
	a-file-cannot-be-reloaded a-file-is-no-good a-handover-does-not-finish a-node-does-not-become-ready a-node-is-lost
	a-node-is-overloaded a-payment-stays-pending a-peer-lags a-refund-fails a-refund-is-withheld
	a-region-cannot-be-reached a-region-is-being-filled a-region-lags a-stored-cart-is-damaged
	carts-are-under-replicated checkout-is-unavailable customers-are-not-served disk-space-is-running-low
	items-were-sold-twice memory-is-full metrics-are-missing no-metrics-come nodes-differ-in-their-endpoints
	nothing-is-sold requests-are-slow requests-fail room-is-running-out slots-are-held-for-long
	slots-have-too-few-owners slots-lack-owners sold-items-stay-in-a-cart something-was-sold-twice the-database-is-down
	the-database-is-slow the-database-refuses the-database-rejects-writes-or-logins the-database-was-emptied
	the-disk-is-full the-ledger-is-lost the-peer-ports-refuse-something the-peer-ports-reject-traffic
	the-shops-endpoint-fails two-database-servers-accept-writes two-regions-have-one-name webhooks-are-not-delivered
	writes-are-refused writes-are-rejected`)

// releasedMessageLinks are the pages and sections that earlier releases name in their messages, help and deployment files.
var releasedMessageLinks = []string{
	"docs/backup.md#moving-to-postgresql",
	"docs/cluster.md",
	"docs/configuration.md",
	"docs/deployment.md#kubernetes",
	"docs/first-shop.md",
	"docs/install.md#a-region-with-compose",
	"docs/kubernetes.md#without-helm",
	"docs/login.md",
	"docs/one-server.md",
	"docs/payments.md",
	"docs/postgresql.md#connections",
	"docs/recovery.md#the-ledger-has-lost-sales",
	"docs/reference/database.md#tls",
	"docs/reference/deployment.md#a-pod-stays-pending",
	"docs/reference/network.md",
	"docs/reference/privacy.md",
	"docs/regions.md",
	"docs/upgrading.md#from-0110",
}

const (
	upgradingPage     = "docs/upgrading.md"
	olderReleasesPage = "docs/reference/older-releases.md"
)

func TestReleasedAlertLinks(t *testing.T) {
	targets := newLinkTargets(os.DirFS(repository))
	for _, anchor := range releasedAlertAnchors {
		if target := runbook + "#" + anchor; !targets.exists(target) {
			t.Errorf("%s is gone; if its heading was renamed, keep it as <a id=%q></a>", target, anchor)
		}
	}
}

func TestReleasedMessageLinks(t *testing.T) {
	targets := newLinkTargets(os.DirFS(repository))
	for _, target := range releasedMessageLinks {
		if !targets.exists(target) {
			t.Errorf("%s is gone, but a release refers to it", target)
		}
	}
}

func TestDeadLinksAreFound(t *testing.T) {
	for _, test := range []struct{ file, text, dead string }{
		{"README.md", "[a](docs/a.md#run-cartd---dev) [b](docs/a.md#twice-1) [c](docs) [d](https://example.com/docs/b.md)", ""},
		{"README.md", "`f[a](b)`\n```go\nf[a](b)\n```", ""},
		{"README.md", "![two\nlines](a.png \"title\")", "a.png"},
		{"README.md", "[a]: gone", "gone"},
		{"README.md", "[a](docs/a.md#former) [b](docs/a.md#form)", "docs/a.md#form"},
		{"README.md", "[a](docs/a.md#comment)", "docs/a.md#comment"},
		{"docs/b.md", "# Here\n[a](#here) [b](#twice)", "docs/b.md#twice"},
		{"docs/b.md", "[a](../docs/a.md) [b](../a.md)", "a.md"},
		{"alerts.yml", "runbook_url: docs/a.md#gone", "docs/a.md#gone"},
		{"alerts.yml", "runbook_url: docs/reference/b.md", "docs/reference/b.md"},
		{"cmd/main.go", `errors.New("see docs/b.md.")`, "docs/b.md"},
		{"cmd/main.go", `// docs/a.md#twice, SECURITY.md`, "SECURITY.md"},
		{"cmd/main.go", `// docs/a.md, "Twice"; docs/a.md says under "Not here"`, "docs/a.md#not-here"},
		{"compose.yaml", `# see "Not here" in docs/a.md`, "docs/a.md#not-here"},
	} {
		got := deadLinks(t, fstest.MapFS{
			"docs/a.md": {Data: []byte("# Run `cartd --dev`\n## Twice\n<a id=\"former\"></a>\n## Twice\n```sh\n# comment\n```\n")},
			test.file:   {Data: []byte(test.text)},
		})
		if strings.TrimPrefix(strings.Join(got, "\n"), test.file+": ") != test.dead {
			t.Errorf("%q: got %q, want %q", test.text, got, test.dead)
		}
	}
}

// pageName matches the path of a documentation page, relative to the repository root.
const pageName = `(?:docs/(?:reference/)?[\w-]+|README|CONTRIBUTING|CHANGELOG|SECURITY)\.md`

var (
	skipped     = regexp.MustCompile(`(^|/)(node_modules|vendor|testdata|dist|cartd-data)$|^(\.git|bin|manual|site/test|test/docs)$`)
	codeBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan    = regexp.MustCompile("`[^`]*`")
	heading     = regexp.MustCompile(`(?m)^#+ (.*)`)
	htmlAnchor  = regexp.MustCompile(`<a id="([^"]+)">`)
	punctuation = regexp.MustCompile(`[^\pL\pN_ -]`)
	link        = regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]]+\]: +)([^)\s]+)`)
	mention     = regexp.MustCompile(`(?:"([^"]+)" in |^|[^\w/])(?:\.\./)*(` + pageName + `)(?:#([\w-]+)|(?:,|[\w ,]* under) "([^"]+)")?`)
)

func deadLinks(t *testing.T, files fs.FS) (dead []string) {
	t.Helper()
	targets := newLinkTargets(files)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && skipped.MatchString(name):
			return fs.SkipDir
		case !entry.Type().IsRegular():
			return nil
		}
		text, err := fs.ReadFile(files, name)
		if err != nil || bytes.IndexByte(text, 0) >= 0 {
			return err
		}
		for _, target := range slices.Concat(links(name, string(text)), mentions(string(text))) {
			if !targets.exists(target) {
				dead = append(dead, name+": "+target)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(dead)
	return slices.Compact(dead)
}

// links returns the local link targets in a Markdown file, relative to the repository root.
func links(name, text string) (targets []string) {
	if path.Ext(name) != ".md" {
		return nil
	}
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(text, ""), "")
	for _, m := range link.FindAllStringSubmatch(prose, -1) {
		switch target := m[1]; {
		case strings.HasPrefix(target, "#"):
			targets = append(targets, name+target)
		case !strings.Contains(target, ":"):
			targets = append(targets, path.Join(path.Dir(name), target))
		}
	}
	return targets
}

// mentions returns the documentation pages that text refers to. Each includes an anchor if the text has one, or quotes
// a heading next to the page's name.
func mentions(text string) (targets []string) {
	for line := range strings.Lines(text) {
		if !strings.Contains(line, ".md") {
			continue
		}
		for _, m := range mention.FindAllStringSubmatch(line, -1) {
			targets = append(targets, strings.TrimSuffix(m[2]+"#"+m[3]+slug(m[1]+m[4]), "#"))
		}
	}
	return targets
}

// linkTargets looks up files and their anchors. It parses each page only once.
type linkTargets struct {
	files   fs.FS
	anchors map[string][]string // by page
}

func newLinkTargets(files fs.FS) linkTargets {
	return linkTargets{files: files, anchors: make(map[string][]string)}
}

func (l linkTargets) exists(target string) bool {
	name, anchor, _ := strings.Cut(target, "#")
	if anchor == "" {
		_, err := fs.Stat(l.files, name)
		return err == nil
	}
	if _, parsed := l.anchors[name]; !parsed {
		text, err := fs.ReadFile(l.files, name)
		if err != nil {
			return false
		}
		l.anchors[name] = anchors(string(text))
	}
	return slices.Contains(l.anchors[name], anchor)
}

// anchors returns the HTML anchors of a Markdown page, and those that GitHub generates for its headings.
func anchors(text string) (all []string) {
	for _, m := range htmlAnchor.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		anchor := slug(m[1])
		for n := 1; slices.Contains(all, anchor); n++ {
			anchor = fmt.Sprint(slug(m[1]), "-", n)
		}
		all = append(all, anchor)
	}
	return all
}

func slug(title string) string {
	return strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
}
