package overload

// Priority ranks requests. Those with a lower priority are refused earlier and more often.
type Priority uint8

// The priorities of requests.
const (
	Read      Priority = iota + 1 // reads, event streams and availability
	Write                         // changes of carts, and quotes
	Opening                       // the start of a purchase
	Essential                     // the steps of a payment; never refused
)

// Refusable lists the priorities below Essential.
var Refusable = [...]Priority{Read, Write, Opening}

// String returns the priority's name in logs and metrics.
func (p Priority) String() string {
	return [...]string{Read: "read", Write: "write", Opening: "opening", Essential: "essential"}[p]
}
