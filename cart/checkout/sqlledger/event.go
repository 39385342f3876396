package sqlledger

import (
	"errors"
	"strings"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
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

// stateAfter maps an event type to the state of the checkout right after the event.
var stateAfter = map[EventType]checkout.State{
	Opened: checkout.Open, Completed: checkout.Completed, Cancelled: checkout.Cancelled, Expired: checkout.Expired,
}

// ErrNoEvent means that an id matches no event that can be sent.
var ErrNoEvent = errors.New("no such event")

// Event is a webhook notification in the outbox.
type Event struct {
	ID   string // for example, checkout_completed_<checkout id>
	Type EventType
	At   time.Time
	Cart rules.ID
	Progress

	subject checkout.ID
	row     checkout.Row // the subject checkout in its current state
	body    []byte       // JSON of an abandoned cart
}

// Progress is the delivery status of an event.
type Progress struct {
	Tries   int       // number of failed attempts
	Failure string    // error of the last attempt
	Due     time.Time // time of the next attempt or end of the lease; zero if delivery was given up
}

// Data returns the payload of a leased event: the abandoned cart, or the checkout rendered in the state that it had
// right after the event. Its payment is the current one, because the shop acts on it; an opening has none.
func (e Event) Data(render func(*checkout.Checkout) []byte) ([]byte, error) {
	if e.Type == Abandoned {
		return e.body, nil
	}
	c, err := e.row.Checkout()
	if err != nil {
		return nil, err
	}
	c.State = stateAfter[e.Type]
	if c.State != checkout.Completed {
		c.OrderID, c.CompletedAt = "", time.Time{}
	}
	if e.Type == Opened {
		c.Attempts, c.Payment, c.OtherPayments = checkout.Attempts{}, nil, nil
	}
	return render(c), nil
}

const eventColumns = "subject, type, occurred_at, cart, tries, failure, due_at"

// asEvent converts a result row of eventColumns to an Event.
func asEvent(r []any) Event {
	e := Event{
		subject: asID(r[0]), Type: EventType(as[string](r[1])), At: asTime(r[2]), Cart: asID(r[3]),
		Progress: Progress{Tries: int(as[int64](r[4])), Failure: as[string](r[5]), Due: asTime(r[6])},
	}
	// No dots, because they separate the fields of a signed message.
	e.ID = strings.Replace(string(e.Type), ".", "_", 1) + "_" + e.subject.String()
	return e
}

// eventArgs parses an event id into the statement parameters subject and type.
func eventArgs(id string) (Args, error) {
	noun, rest, _ := strings.Cut(id, "_")
	verb, rest, _ := strings.Cut(rest, "_")
	subject, err := checkout.ParseID(rest)
	if err != nil {
		return nil, ErrNoEvent
	}
	return Args{"subject": subject[:], "type": noun + "." + verb}, nil
}
