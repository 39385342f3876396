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

// writesLag is how far the level of reads is ahead of that of writes. Refusing all reads before any write would keep every
// shopper from seeing a cart, and serve fewer requests, because reads are cheap.
const writesLag = 0.1

// share returns the share of requests with priority p that are refused at a level.
func (p Priority) share(level float64) float64 {
	switch p {
	case Read:
		return clamp(level/(writesLevel-writesLag), 0, 1)
	case Write:
		return clamp((level-writesLag)/(writesLevel-writesLag), 0, 1)
	case Opening:
		return clamp((level-writesLevel)/(maxLevel-writesLevel), 0, 1)
	}
	return 0
}
