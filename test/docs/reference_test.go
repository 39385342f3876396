package main

import (
	"strings"
	"testing"

	"cartd/internal/base/program"
)

func TestReference(t *testing.T) {
	flags := []program.Flag{
		{Name: "header", Shorthand: "H", Type: "stringSlice", Default: "[a,b]", Variable: "CARTD_HEADER", Usage: "a `name`: x|y,\nor <*>"},
		{Name: "seed", Default: "0", Usage: "seed (default: random)"},
	}
	root := program.Outline{Use: "cartd", Commands: []program.Outline{
		{Use: "keys", Commands: []program.Outline{{Use: "add FILE", Short: "Add a key", Flags: flags}}},
		{Use: "serve", Short: "Run a node", Flags: flags},
		{Use: "token ID", Short: "Print a token", Commands: []program.Outline{{Use: "check", Short: "Check a token"}}},
	}}
	groups := []program.FlagGroup{{Title: "First", Flags: []string{"seed"}}, {Title: "Second", Flags: []string{"header"}}}
	serve, err := serveReference(root, groups)
	if err != nil {
		t.Fatal(err)
	}
	got := serve + reference(root)
	want := strings.ReplaceAll(`
## cartd serve

Run a node.

### First

| Flag | Variable | Default | Description |
|---|---|---|---|
| '--seed' |  |  | seed (default: random) |

### Second

| Flag | Variable | Default | Description |
|---|---|---|---|
| '--header', '-H' | 'CARTD_HEADER' | 'a,b' | a name: x\|y, or \<\*> |

## cartd commands

A flag such as '--json' has the variable 'CARTD_JSON', unless it is marked with †.

### cartd keys add

Add a key.
Usage: 'cartd keys add FILE'

Takes the flags of [cartd serve](#cartd-serve).

### cartd token

Print a token.
Usage: 'cartd token ID'

### cartd token check

Check a token.
`, "'", "`")
	if got != want {
		t.Errorf("got:%s\nwant:%s", got, want)
	}
	for name, bad := range map[string][]program.FlagGroup{"flag without a group": groups[:1], "flag in two groups": {groups[0], groups[1], groups[0]}} {
		if _, err := serveReference(root, bad); err == nil {
			t.Errorf("%s: got no error", name)
		}
	}
}

func TestSharedFlagIsDescribedOnce(t *testing.T) {
	url, key, limit := program.Flag{Name: "url"}, program.Flag{Name: "key"}, program.Flag{Name: "limit", Default: "0"}
	otherLimit := program.Flag{Name: "limit", Default: "10", Variable: "CARTD_LIMIT"}
	earlier := []command{
		{name: "cartd list", Outline: program.Outline{Flags: []program.Flag{url, limit}}},
		{name: "cartd show", Outline: program.Outline{Flags: []program.Flag{url, key}}},
	}
	got := flagReference([]program.Flag{key, otherLimit, url, {Name: "force"}}, earlier)
	want := commandHeader + "| `--limit` | `10` |  |\n| `--force`† |  |  |\n" +
		"\nAlso takes `--url` of [cartd list](#cartd-list); `--key` of [cartd show](#cartd-show).\n"
	if got != want {
		t.Errorf("got:%s\nwant:%s", got, want)
	}
}

func TestFillKeepsProse(t *testing.T) {
	got, err := fill("intro\n"+serveBegin+"old\n"+serveEnd+"prose\n"+othersBegin+"old\n", "serve\n", "others\n")
	if want := "intro\n" + serveBegin + "serve\n\n" + serveEnd + "prose\n" + othersBegin + "others\n"; err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	if _, err := fill("intro\n"+othersBegin, "", ""); err == nil {
		t.Error("page without markers: got no error")
	}
	if _, err := fillRest("intro\n", ""); err == nil {
		t.Error("page without the last marker: got no error")
	}
}
