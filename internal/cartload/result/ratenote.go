package result

import "slices"

// A server has kept up with an open loop only if 99 % of the requests finished soon after they were due. A backlog
// grows with the length of the load, so a short load needs a lower limit.
const (
	maxBacklogSeconds = 0.25
	maxBacklogShare   = 0.05 // of the load's duration
)

// RateNote returns a line that says that cartload set the rate of the runs, and how to measure the servers' throughput
// instead. It returns "" unless that is true of every run.
func RateNote(runs ...*Result) string {
	isUncapped := func(r *Result) bool { return !r.isCapped() }
	if len(runs) == 0 || slices.ContainsFunc(runs, isUncapped) {
		return ""
	}

	remedy := "use --closed"
	if runs[0].Replay != nil {
		remedy = "omit --rate"
	}
	return "This rate is cartload's own cap, not the servers' limit. To measure their throughput, " + remedy + ".\n"
}

// isCapped reports whether the load followed a schedule with which the servers kept up.
func (r *Result) isCapped() bool {
	if r.Closed || r.Stopped != "" || r.Answered == 0 || r.Failed() > 0 {
		return false
	}
	backlogSeconds := r.All.P99 / 1000
	return backlogSeconds < min(maxBacklogSeconds, maxBacklogShare*r.DueSeconds)
}
