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
	got := reference(program.Outline{Use: "cartd", Commands: []program.Outline{
		{Use: "keys", Commands: []program.Outline{{Use: "add FILE", Short: "Add a key", Flags: flags}}},
		{Use: "serve", Short: "Run a node", Flags: flags},
	}})
	want := strings.ReplaceAll(`
## cartd commands

### cartd serve

Run a node.

| Flag | Variable | Default | Description |
|---|---|---|---|
| '--header', '-H' | 'CARTD_HEADER' | 'a,b' | a name: x\|y, or \<\*> |
| '--seed' |  |  | seed (default: random) |

### cartd keys add

Add a key.
Usage: 'cartd keys add FILE'

Takes the flags of [cartd serve](#cartd-serve).
`, "'", "`")
	if got != want {
		t.Errorf("got:%s\nwant:%s", got, want)
	}
}
