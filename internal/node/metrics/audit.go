package metrics

import "cartd/internal/ops/status"

// audit emits the metrics of the audit. Those of its passes come only from the coordinator, because other nodes do not
// follow them.
func (e emitter) audit(a *status.Audit) {
	if a == nil {
		return
	}
	e.gauge(mCoordinator, boolValue(a.Coordinator))
	e.counter(mAuditCarts, float64(a.Carts))
	e.counter(mAuditRepaired, float64(a.Repaired))
	if !a.Coordinator {
		return
	}
	if p := a.Current; p != nil {
		e.gauge(mAuditProgress, p.Progress)
	}
	if p := a.Last; p != nil {
		e.gauge(mAuditCompleted, float64(p.Ended.Unix()))
		e.gauge(mAuditLeftOut, float64(len(p.LeftOut)))
	}
}
