package checkout

import "time"

// TaskKind says why a task exists.
type TaskKind string

// The kinds of tasks.
const (
	TaskOrderUndelivered TaskKind = "order_undelivered" // the order's webhook has failed, or has waited for LateOrder
	TaskRefundOwed       TaskKind = "refund_owed"       // the provider has not accepted the refund
	TaskRefundProcessing TaskKind = "refund_processing" // the provider has accepted the refund, and has not finished it
	TaskRefundWithheld   TaskKind = "refund_withheld"   // staff must decide on the refund
)

// LateOrder is how long an order's webhook may wait without a failure before it becomes a task.
const LateOrder = time.Minute

// TaskKey identifies a task. Lists are sorted by its fields, in this order.
type TaskKey struct {
	Since    time.Time // when the order was completed, or the refund became due
	Checkout ID
	Attempt  int // of a refund's payment; 0 for an order
}

// Task is an undelivered order or an open refund, which needs the attention of a shop's staff. Each of its strings may be empty.
//
// Tasks are not stored. The ledger derives them from its outbox and its watches, so a task ends when its cause does.
type Task struct {
	TaskKey
	Kind      TaskKind
	OrderID   string
	Reference string // of a refund's payment
	Failure   string // of the latest attempt to deliver an order
}

// TaskQuery selects a page of tasks.
type TaskQuery struct {
	Kind  TaskKind // empty for all kinds
	After TaskKey  // zero for the first page
	Limit int

	// Checkout selects the tasks of one checkout, unless it is zero. Its order is then listed without waiting for LateOrder.
	Checkout ID
}

// TaskPage is the result of a [TaskQuery].
type TaskPage struct {
	Tasks  []Task
	More   bool
	Counts map[TaskKind]int64 // of all tasks, regardless of the query; has no zeros
}
