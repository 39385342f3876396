package sqlledger

import (
	"errors"
	"strings"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
)

// EventType is the type of a webhook.
type EventType string

// The types of events.
const (
	Opened    EventType = "checkout.opened"
	Completed EventType = "checkout.completed"
	Cancelled EventType = "checkout.cancelled"
	Expired   EventType = "checkout.expired"
	Abandoned EventType = "cart.abandoned"
)

// EventTypes returns all types of events.
func EventTypes() []EventType { return []EventType{Opened, Completed, Cancelled, Expired, Abandoned} }

// stateAfter is the state in which an event leaves its checkout.
var stateAfter = map[EventType]checkout.State{
	Opened: checkout.Open, Completed: checkout.Completed, Cancelled: checkout.Cancelled, Expired: checkout.Expired,
}

// ErrNoEvent says that an id names no event that can be sent.
var ErrNoEvent = errors.New("no such webhook event")

// Event is something that the shop is to be told.
type Event struct {
	ID   string // like checkout_completed_<id of the checkout>
	Type EventType
	At   time.Time
	Cart cart.ID
	Progress

	subject checkout.ID
	row     checkout.Row // of the subject, as it is now
	body    []byte       // of an abandoned cart
}

// Progress is how far the delivery of an event has come.
type Progress struct {
	Tries   int       // that failed
	Failure string    // of the last one
	Due     time.Time // the next try, or the end of a lease; zero: given up
}

// Data returns what a leased event is about: the cart, or the checkout as the event left it.
func (e Event) Data(render func(*checkout.Checkout) []byte) ([]byte, error) {
	if e.Type == Abandoned {
		return e.body, nil
	}
	c, err := e.row.Checkout()
	if err != nil {
		return nil, err
	}
	if c.State = stateAfter[e.Type]; c.State != checkout.Completed {
		c.OrderID, c.CompletedAt = "", time.Time{}
	}
	return render(c), nil
}

const eventColumns = "subject, type, occurred_at, cart, tries, failure, due_at"

// asEvent reads eventColumns.
func asEvent(r []any) Event {
	e := Event{
		subject: asID(r[0]), Type: EventType(as[string](r[1])), At: asTime(r[2]), Cart: asID(r[3]),
		Progress: Progress{Tries: int(as[int64](r[4])), Failure: as[string](r[5]), Due: asTime(r[6])},
	}
	e.ID = strings.Replace(string(e.Type), ".", "_", 1) + "_" + e.subject.String() // a dot would blur what is signed
	return e
}

// eventArgs returns the parameters subject and type for the id of an event.
func eventArgs(id string) (Args, error) {
	noun, rest, _ := strings.Cut(id, "_")
	verb, rest, _ := strings.Cut(rest, "_")
	subject, err := checkout.ParseID(rest)
	if err != nil {
		return nil, ErrNoEvent
	}
	return Args{"subject": subject[:], "type": noun + "." + verb}, nil
}
