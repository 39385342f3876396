// Package dialect translates the ledger's statements for one kind of database, and for a ledger in which some of the
// added tables are missing.
package dialect

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Syntax describes the SQL of one kind of database.
type Syntax struct {
	Parameter func(position int, value any) string // returns the placeholder for a 1-based position; may depend on the value's type
	In, From  string                               // format strings that replace "IN @name" and "FROM @name"
	RowLocks  bool                                 // the database supports FOR UPDATE
}

// Cache holds the translations for one [Syntax]. The zero value is ready, and it is safe for concurrent use.
type Cache struct{ known sync.Map }

type source struct {
	sql     string
	missing Missing
}

type translation struct {
	sql   string
	names []string
}

// Translate returns a statement with named parameters in the given syntax, with positional arguments. The result has the
// effect that the statement would have if the missing tables were empty and stayed so.
func (c *Cache) Translate(syntax Syntax, missing Missing, sql string, named map[string]any) (string, []any) {
	key := source{sql, missing}
	known, _ := c.known.Load(key)
	t, ok := known.(translation)
	if !ok {
		t = syntax.translate(missing.rewrite(sql), named)
		c.known.Store(key, t)
	}
	args := make([]any, len(t.names))
	for i, name := range t.names {
		args[i] = named[name]
	}
	return t.sql, args
}

var (
	parameter = regexp.MustCompile(`(IN |FROM )?@\w+`)
	rowLock   = regexp.MustCompile(`FOR UPDATE( SKIP LOCKED)?`)
)

func (s Syntax) translate(sql string, named map[string]any) (t translation) {
	formats := map[string]string{"": "%s", "IN ": s.In, "FROM ": s.From}
	t.sql = parameter.ReplaceAllStringFunc(sql, func(match string) string {
		keyword, name, _ := strings.Cut(match, "@")
		if !slices.Contains(t.names, name) {
			t.names = append(t.names, name)
		}
		return fmt.Sprintf(formats[keyword], s.Parameter(slices.Index(t.names, name)+1, named[name]))
	})
	if !s.RowLocks {
		t.sql = rowLock.ReplaceAllString(t.sql, "")
	}
	return t
}
