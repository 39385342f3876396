package status

import "time"

// overloadShownFor is how long status mentions an overload that has ended.
const overloadShownFor = time.Hour

// Overload is the status of a node's overload protection. The keys of its maps are read, write and opening.
type Overload struct {
	MaxQueueDelay float64            `json:"max_queue_delay_seconds"`
	QueueDelay    float64            `json:"queue_delay_seconds"`    // the latest measurement
	QueuingSince  time.Time          `json:"queuing_since,omitzero"` // set during sustained overload, even if nothing is refused
	Overloaded    bool               `json:"overloaded"`
	Since         time.Time          `json:"since,omitzero"` // when the current overload began
	LastRefusal   time.Time          `json:"last_refusal,omitzero"`
	Shares        map[string]float64 `json:"refused_shares"` // of the requests of the last second, from 0 to 1
	Refused       map[string]int64   `json:"refused"`        // requests since startup
}

// overload is OK, because no write is at risk, and so that it does not block the rolling restart that adds cores.
func (all *findings) overload(doc *Document) {
	switch o := doc.Overload; {
	case o == nil:
	case o.Overloaded:
		all.add(OK, "overload", "the node has been overloaded for %s, and refuses %.0f%% of reads, %.0f%% of writes and %.0f%% of openings; "+
			"add nodes or cores if this lasts", doc.age(o.Since), 100*o.Shares["read"], 100*o.Shares["write"], 100*o.Shares["opening"])
	case !o.QueuingSince.IsZero():
		all.add(OK, "overload", "reads and writes have been queuing for %s, and wait %s; none is refused; add nodes or cores if this lasts",
			doc.age(o.QueuingSince), InWords(seconds(o.QueueDelay)))
	case !o.LastRefusal.IsZero() && doc.since(o.LastRefusal) < overloadShownFor:
		all.add(OK, "overload", "the node was overloaded until %s ago; requests refused since startup: %s",
			doc.age(o.LastRefusal), formatCounts(o.Refused))
	}
}
