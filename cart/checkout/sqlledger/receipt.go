package sqlledger

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"cartd/cart/checkout"
)

// A receipt names the newest sale or payment attempt that a process knows to be committed. It reveals losses that the
// witness cannot show: recent sales that no process could reinsert, and later sales of the checkouts in an older copy. Only
// an audited ledger keeps a receipt, because only audits resolve a marked loss.
//
// Another process may yet reinsert them. Their loss is therefore marked under a name of its own, the ledger's id and the
// receipt, and any audit that finds the sale resolves it.

// A receipt is "TIME/CHECKOUT/ATTEMPT" or "TIME/CHECKOUT/sold". Receipts sort by their time, which is in Unix milliseconds.
const (
	receiptFormat = "%015d/%s/%v"
	receiptOfSale = "sold"
)

// receiptOf returns the receipt of a checkout's sale or else of its latest attempt, or "" if it has neither.
func receiptOf(h checkout.Head) string {
	switch {
	case h.State == checkout.Completed:
		return fmt.Sprintf(receiptFormat, millis(h.CompletedAt), h.ID, receiptOfSale)
	case h.Attempts.Started > 0:
		return fmt.Sprintf(receiptFormat, millis(h.Attempts.StartedAt), h.ID, h.Attempts.Started)
	}
	return ""
}

// parsedReceipt is the content of a receipt. It is zero for an empty or invalid one.
type parsedReceipt struct {
	at       int64
	checkout checkout.ID
	attempt  int64 // 0 for a sale
}

func parseReceipt(receipt string) parsedReceipt {
	fields := strings.SplitN(receipt, "/", 3)
	if len(fields) < 3 {
		return parsedReceipt{}
	}
	if fields[2] == receiptOfSale {
		fields[2] = "0"
	}
	at, errTime := strconv.ParseInt(fields[0], 10, 64)
	id, errID := checkout.ParseID(fields[1])
	attempt, errAttempt := strconv.ParseInt(fields[2], 10, 64)
	if errTime != nil || errID != nil || errAttempt != nil {
		return parsedReceipt{}
	}
	return parsedReceipt{at, id, attempt}
}

// newerReceipt returns the newer of two receipts. A known one that is invalid or from a clock that is ahead never wins,
// because it would hide all that follow.
func newerReceipt(known, next string) string {
	at := parseReceipt(known).at
	unreliable := at == 0 || at > millis(time.Now())
	if unreliable && next != "" {
		return next
	}
	return max(known, next)
}

// check returns the SQL condition that the ledger has the sale or attempt, and adds its parameters to args. Erasures delete
// neither. The condition is true for the zero receipt.
func (r parsedReceipt) check(args Args) string {
	args["receipt"], args["receipt_attempt"] = r.checkout[:], r.attempt
	switch {
	case r.at == 0:
		return "TRUE"
	case r.attempt == 0:
		return "EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @receipt AND state = 'completed')"
	}
	return "EXISTS (SELECT 1 FROM cartd_ledger_payments WHERE checkout = @receipt AND started >= @receipt_attempt)"
}

// addReceiptCheck adds a statement that yields a row if the ledger has the sale or attempt. It returns nil for an invalid
// receipt.
func (t *Transaction) addReceiptCheck(receipt string) *Statement {
	r, args := parseReceipt(receipt), Args{}
	if r.at == 0 {
		return nil
	}
	return t.add(args, "SELECT 1 WHERE "+r.check(args))
}

// recentLoss returns the name under which the loss of f's receipt is marked.
func recentLoss(f Fingerprint) string { return f.ID + "/" + f.Receipt }

// splitLoss returns the parts of the name of a loss. receipt is empty unless the name is from recentLoss.
func splitLoss(name string) (ledger, receipt string) {
	ledger, receipt, _ = strings.Cut(name, "/")
	return ledger, receipt
}

// nextReceipt returns the receipt of the newest retained change if that is newer than known, and otherwise known.
func (l *Ledger) nextReceipt(known string) string {
	if !l.audited {
		return known
	}
	return newerReceipt(known, l.retained.newestReceipt())
}

// confirmReceipt is like nextReceipt, but advances only to a durable change. A process also retains commits that are still
// waiting for a synchronous standby, and a failover may drop those.
func (l *Ledger) confirmReceipt(ctx context.Context, known string) string {
	next := l.nextReceipt(known)
	if next == known {
		return known
	}
	var t Transaction
	found := t.addReceiptCheck(next)
	if l.runConfirmed(ctx, t) != nil || !found.yielded() {
		return known
	}
	return next
}

// resolveReinserted resolves the losses whose receipts the ledger has again, and deletes them from missing.
func (l *Ledger) resolveReinserted(ctx context.Context, missing map[string]int64) error {
	for name, through := range missing {
		_, receipt := splitLoss(name)
		var read, write Transaction
		found := read.addReceiptCheck(receipt)
		if found == nil {
			continue
		}
		if err := l.db.Run(ctx, read); err != nil {
			return err
		}
		if !found.yielded() {
			continue
		}
		write.addMark(markRestored+name, through)
		if err := l.db.Run(ctx, write); err != nil {
			return err
		}
		delete(missing, name)
	}
	return nil
}
