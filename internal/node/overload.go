package node

import (
	"cartd/api"
	"cartd/api/overload"
	"cartd/internal/ops/status"
)

// startShedding sets o.Shedder if the node has a maximum queue delay. It must be called before the servers start, so that it
// stops after them.
func (n *Node) startShedding(o *api.Options) (err error) {
	if n.config.Public.MaxQueueDelay == 0 {
		return nil
	}
	n.shedder, err = overload.New(n.config.Public.MaxQueueDelay, n.log)
	if err != nil {
		return err
	}
	n.background(n.shedder.Run)
	o.Shedder = n.shedder
	return nil
}

// overloadStatus returns nil if the node has no maximum queue delay.
func (n *Node) overloadStatus(doc *status.Document) *status.Overload {
	if n.shedder == nil {
		return nil
	}
	s := n.shedder.Stats()
	report := &status.Overload{
		MaxQueueDelay: s.Target.Seconds(), QueueDelay: s.Delay.Seconds(), Overloaded: s.Overloaded,
		LastRefusal: adjustToClock(doc, s.LastRefusal), Refused: make(map[string]int64), Shares: make(map[string]float64),
	}
	report.QueuingSince = adjustToClock(doc, s.QueuingSince)
	if s.Overloaded {
		report.Since = adjustToClock(doc, s.Since)
	}
	for _, p := range overload.Refusable {
		report.Refused[p.String()], report.Shares[p.String()] = s.Refused[p], s.Shares[p]
	}
	return report
}
