package status

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestDifferentReleases(t *testing.T) {
	const note = "the nodes run different releases: v0.11.0 at 10.0.0.3:7946; v0.12.0 at 10.0.0.1:7946, 10.0.0.2:7946"
	for last, differs := range map[string]bool{"v0.12.0 go1.27.5": false, "v0.12.0 go1.27.1": false, "v0.11.0 go1.27.5": true} {
		var up []Reading
		for i, version := range []string{"v0.12.0 go1.27.5", "v0.12.0 go1.27.5", last} {
			doc := healthy()
			doc.Version = version
			doc.Node.Name, doc.Node.StartID = fmt.Sprintf("10.0.0.%d:7946", i+1), fmt.Sprint("start", i)
			up = append(up, Reading{Address: fmt.Sprintf("10.0.0.%d:8081", i+1), Status: doc})
		}
		up[0].Status.Members = []Member{*up[1].Status.Node, *up[2].Status.Node}

		var summary, members bytes.Buffer
		if level := WriteSummary(&summary, up, up); level != OK {
			t.Errorf("with %s: got %v, want ok", last, level)
		}
		WriteMembers(&members, up[0].Status, up)

		for _, text := range []string{summary.String(), members.String()} {
			if got := strings.Contains(strings.Join(strings.Fields(text), " "), note); got != differs {
				t.Errorf("with %s: got a note: %v, want %v:\n%s", last, got, differs, text)
			}
		}
		if row := strings.Split(members.String(), "\n")[3]; !strings.HasSuffix(row, strings.Fields(last)[0]) {
			t.Errorf("with %s: the row of the third node lacks its release: %s", last, row)
		}
	}
}
