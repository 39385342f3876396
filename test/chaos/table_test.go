package chaos

import (
	"fmt"
	"strings"
	"time"

	"cartd/internal/cartload/checker"
)

// row holds the results of one nemesis.
type row struct {
	nemesis      string
	totals       checker.Totals
	verdict      checker.Verdict
	availability successRate
	gap          time.Duration
	convergence  time.Duration // measured from the end of the fault
	statesSent   int
	takeover     time.Duration // 0 if no takeover was needed
}

// table formats rows as a Markdown table.
func table(rows []row) string {
	var b strings.Builder
	b.WriteString("| nemesis | operations | acknowledged | rejected | lost | at risk, lost | resurfaced | doubled | sessions " +
		"| availability | longest gap | takeover | convergence | states sent |\n")
	b.WriteString("|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, r := range rows {
		t, v := r.totals, r.verdict
		takeover := "–"
		if r.takeover > 0 {
			takeover = seconds(r.takeover)
		}
		fmt.Fprintf(&b, "| %s | %d | %d | %d | %d | %d | %d | %d | %d | %v | %s | %s | %s | %d |\n",
			r.nemesis, t.Operations, t.Acknowledged, t.Refused, v.Lost, v.AtRiskLost, v.Resurfaced, v.Doubled, v.Sessions,
			r.availability, seconds(r.gap), takeover, seconds(r.convergence), r.statesSent)
	}
	return b.String()
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }
