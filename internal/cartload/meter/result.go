package meter

import (
	"time"

	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/result"
)

// result summarizes a finished load. whole is false if the load was stopped early.
func (m *meter) result(regions []endpoint.Region, whole bool) *result.Result {
	t := m.total
	r := &result.Result{
		Started: m.began.UTC(), Seconds: m.took.Seconds(), DueSeconds: m.dueFor(whole).Seconds(), Closed: m.Closed,
		Requests: t.Requests(), Answered: t.Answered, Dropped: t.Dropped, Problems: t.Problems,
		Latency: result.Groups{}, ByTarget: result.Groups{}, ByRegion: result.Groups{},
		All: result.NewDistribution(t.All()), Successes: result.NewDistribution(t.Successes), Failures: result.NewDistribution(t.Failures),
		FromSend: result.NewDistribution(t.FromSend), Queued: result.NewDistribution(t.Queued), Lag: result.NewDistribution(t.Lag),
		Timeline: m.seconds,
	}
	r.Rate = float64(r.Answered) / r.DueSeconds
	if !m.Closed {
		r.Arrivals = "constant"
		if m.Schedule.Poisson {
			r.Arrivals = "poisson"
		}
		for _, stage := range m.Schedule.Stages {
			r.Stages = append(r.Stages, stage.String())
		}
	}
	for kind, h := range t.Kinds {
		if h.TotalCount() > 0 {
			r.Latency[result.KindNames[kind]] = result.Group{Distribution: result.NewDistribution(h), Failed: t.FailedByKind[kind]}
		}
	}
	i := 0
	for _, place := range regions {
		for _, target := range place.Targets {
			g := result.Group{Distribution: result.NewDistribution(t.Target(i)), Failed: t.FailedByTarget[i]}
			r.ByTarget.Add(target, g)
			if place.Name != "" {
				r.ByRegion.Add(place.Name, g)
			}
			i++
		}
	}
	return r
}

// dueFor returns the length of the period in which requests were due, which is the denominator of the rate. Slow
// responses at the end do not extend it. A backlog does, because a request stays due until a connection is free.
// Otherwise a server that falls behind would appear to sustain any rate.
func (m *meter) dueFor(whole bool) time.Duration {
	planned, last := m.Schedule.Duration(), m.total.DueUntil.Sub(m.began)
	switch n := m.total.Requests(); {
	case m.Closed, n < 2 && !whole:
		return max(time.Microsecond, min(planned, m.took))
	case whole && planned < Forever:
		return max(planned, last)
	default:
		return max(time.Microsecond, last+last/time.Duration(max(1, n-1))) // extend to when the next request would have been due
	}
}
