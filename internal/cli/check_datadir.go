package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/internal/node"
)

// noteDataDir prints notes about the node's data directory, if it has one.
func noteDataDir(w io.Writer, c node.Config) {
	onPostgres := c.DatabaseURL != ""
	if onPostgres && !c.HasDataDir {
		return
	}

	if err := checkWritable(c.DataDir); onPostgres && err != nil {
		fmt.Fprintf(w, "note: cannot write to the data directory %s (%v), so a node that stops during a database outage may lose writes; "+
			"make the directory writable for the node's user, and run this command as that user\n", c.DataDir, err)
	}

	file := filepath.Join(c.DataDir, "cartd-queued-merges.jsonl")
	if hasUnmarkedMerge(file) {
		fmt.Fprintf(w, "note: %s has merges of customers that a node records even if those customers were erased meanwhile; "+
			"once the node has reached the ledger, repeat those erasures\n", file)
	}
}

// hasUnmarkedMerge reports whether a queue has a merge without the markers by which a node detects a later erasure.
func hasUnmarkedMerge(file string) bool {
	queue, _ := os.ReadFile(file) // a node reports an unreadable file
	for line := range bytes.Lines(queue) {
		var m privacy.Merge
		if json.Unmarshal(line, &m) == nil && m.FromMarker == (rules.ID{}) {
			return true
		}
	}
	return false
}
