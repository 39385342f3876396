package sqlledger

import (
	"context"
	"fmt"
	"strings"
)

// pageSize is the number of rows per transaction in a long-running job.
const pageSize = 100

// table describes a table or subquery that can be scanned in key order.
type table struct {
	from    string
	key     []string
	columns string // must begin with the key columns
}

var outboxTable = table{from: "cartd_ledger_outbox", key: []string{"subject", "type"}}

func (t table) with(columns string) table {
	t.columns = columns
	return t
}

// scan reads a whole table in key order, and calls visit for each page.
func (l *Ledger) scan(ctx context.Context, t table, visit func(page [][]any) error) error {
	key, after, args := strings.Join(t.key, ", "), "TRUE", Args{}
	for {
		page, err := l.run(ctx, args, fmt.Sprintf("SELECT %s FROM %s WHERE %s ORDER BY %s LIMIT %d", t.columns, t.from, after, key, pageSize))
		if len(page) == 0 {
			return err
		}
		if err := visit(page); err != nil {
			return err
		}
		after = fmt.Sprintf("(%s) > (@%s)", key, strings.Join(t.key, ", @"))
		for i, name := range t.key {
			args[name] = page[len(page)-1][i]
		}
	}
}
