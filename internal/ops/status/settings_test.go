package status

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestSettingsAreCompared(t *testing.T) {
	for name, c := range map[string]struct {
		odd    *Setting // of the first node
		region string   // of the first node
		usual  Setting
		want   string
	}{
		"equal":         {odd: &Setting{Value: "3"}, usual: Setting{Value: "3"}},
		"different":     {odd: &Setting{Value: "2"}, usual: Setting{Value: "3"}, want: "--flag differs at node0: 2, but 3 at 2 other nodes"},
		"older release": {usual: Setting{Value: "3"}},
		"per region":    {odd: &Setting{Value: "2", PerRegion: true}, region: "us", usual: Setting{Value: "3", PerRegion: true}},
		"all regions":   {odd: &Setting{Value: "2"}, region: "us", usual: Setting{Value: "3"}, want: "node0: 2"},
		"other secret":  {odd: &Setting{Value: "a", DigestKey: "k"}, usual: Setting{Value: "b", DigestKey: "k"}, want: "node0: a"},
		"no secret":     {odd: &Setting{}, usual: Setting{Value: "b", DigestKey: "k"}, want: "node0: not set"},
		"key rotation":  {odd: &Setting{Value: "a", DigestKey: "new"}, usual: Setting{Value: "b", DigestKey: "old"}},
	} {
		var up []Reading
		for i, s := range []*Setting{c.odd, &c.usual, &c.usual} {
			doc := healthy()
			doc.Node.Name = fmt.Sprintf("node%d/a1", i)
			if s != nil {
				s.Flag = "flag"
				doc.Settings = []Setting{*s}
			}
			up = append(up, Reading{Address: fmt.Sprint(i), Status: doc})
		}
		up[0].Status.Node.Region = c.region
		var b bytes.Buffer
		level := WriteSummary(&b, up, up)
		noted := strings.Contains(b.String(), "differs")
		if level != OK || noted != (c.want != "") || !strings.Contains(b.String(), c.want) {
			t.Errorf("%s: want ok and %q, got:\n%s", name, c.want, &b)
		}
	}
}

func TestAnotherDatabaseChangesTheVerdict(t *testing.T) {
	for other, want := range map[OtherDatabase]Level{
		{Node: "member/1", Member: true}:     AtRisk,
		{Node: "refused/1"}:                  AtRisk,
		{Node: "staging/1", Unrelated: true}: OK,
	} {
		doc := healthy()
		doc.OtherDatabases = []OtherDatabase{other}
		got := Judge(doc)
		if len(got) != 1 || got[0].Level != want || !strings.Contains(got[0].Says, ShortName(other.Node)) {
			t.Errorf("%+v: got %+v, want one finding of level %v that names the node", other, got, want)
		}
	}
}
