package status

import (
	"strings"
	"testing"
	"time"
)

func TestAuditAndChangeLogInTheSummary(t *testing.T) {
	now := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	last := &AuditPass{Ended: now.Add(-3 * time.Hour), Carts: 900, Repaired: 2}
	pull := func(p Pull) func(*Document) {
		return func(doc *Document) {
			doc.Regions = []Region{{Region: "us", Reachable: true, Since: now, Pull: &p}}
		}
	}
	for want, change := range map[string]func(*Document){
		"audit: none completed yet":                                      func(*Document) {},
		"audit: unknown, because the database did not respond":           func(doc *Document) { doc.Audit.Known = false },
		"audit: last completed 3h0m ago (900 carts, 2 repaired)":         func(doc *Document) { doc.Audit.Last = last },
		"audit: only on command; none completed yet":                     func(doc *Document) { doc.Audit.Rate = 0 },
		"audit: 43% done (0 carts, 0 repaired); last completed 3h0m ago": func(doc *Document) { doc.Audit.Last, doc.Audit.Current = last, &AuditPass{Progress: 0.439} },
		"is retrying at 0%: no disk":                                     func(doc *Document) { doc.Audit.Current = &AuditPass{Error: "no disk"} },
		"the last pass left out us, which": func(doc *Document) {
			doc.Audit.Last, doc.ForgottenRegions = &AuditPass{LeftOut: []string{"ap", "us"}}, []string{"ap"}
		},
		"repair: by full index, because of this":        func(doc *Document) { doc.ChangeLog = &ChangeLog{WhyNot: "of this"} },
		"by change log; us current, 5 carts pulled":     pull(Pull{Current: true, Carts: 5}),
		"catching up with us; 5 carts pulled":           pull(Pull{Carts: 5}),
		"us 25% compared":                               pull(Pull{FullPass: true, Slots: 1024}),
		"cannot pull changes from us; retrying: failed": pull(Pull{Error: "failed"}),
	} {
		doc := &Document{
			Time: now, Ready: true, Node: &Member{Name: "a", Region: "eu"}, Carts: &Carts{}, Store: &Store{Kind: "postgres", Reachable: true},
			Audit: &Audit{Known: true, Rate: 1000}, ChangeLog: &ChangeLog{Used: true},
		}
		change(doc)
		var out strings.Builder
		readings := []Reading{{Address: "a", Status: doc}}
		if level := WriteSummary(&out, readings, readings); level != OK || !strings.Contains(out.String(), want) {
			t.Errorf("got %v and this summary, want ok and %q:\n%s", level, want, &out)
		}
	}
}
