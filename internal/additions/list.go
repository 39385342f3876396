package additions

import (
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// Addition is one SQL file.
type Addition struct {
	Version int
	Name    string // the file's name without the version and the extension

	Statements []string // all but CREATE INDEX, in order
	Tables     []Table  // the tables that Statements create
	Indexes    []Index
}

// Table is a table that an addition creates.
type Table struct {
	Name    string
	Columns []Column
}

// Column is a column of a [Table].
type Column struct{ Name, Type string }

// Index is an index that an addition creates.
type Index struct {
	Name, Table string
	Definition  string // the SQL that follows the table's name in CREATE INDEX
}

var (
	fileName    = regexp.MustCompile(`^(\d+)_(\w+)\.sql$`)
	comment     = regexp.MustCompile(`(?m)^\s*--.*$`)
	createIndex = regexp.MustCompile(`(?s)^CREATE INDEX IF NOT EXISTS (\w+) ON (\w+) (.+)`)
	createTable = regexp.MustCompile(`^CREATE TABLE IF NOT EXISTS (\w+) \(`)
	tableColumn = regexp.MustCompile(`(?m)^\s+([a-z_]+) +([A-Z]+)`)
)

// mustRead parses the embedded files in dir, in the order of their names.
func mustRead(files fs.FS, dir string) []Addition {
	entries, err := fs.ReadDir(files, dir)
	if err != nil {
		panic(err)
	}
	var list []Addition
	for _, entry := range entries {
		text, err := fs.ReadFile(files, path.Join(dir, entry.Name()))
		if err != nil {
			panic(err)
		}
		addition, err := parse(entry.Name(), string(text))
		if err != nil {
			panic(fmt.Errorf("%s/%s: %w", dir, entry.Name(), err))
		}
		list = append(list, addition)
	}
	return list
}

func parse(file, text string) (Addition, error) {
	match := fileName.FindStringSubmatch(file)
	if match == nil {
		return Addition{}, fmt.Errorf("the name does not match %s", fileName)
	}
	version, err := strconv.Atoi(match[1])
	if err != nil {
		return Addition{}, err
	}
	a := Addition{Version: version, Name: match[2]}
	for statement := range strings.SplitSeq(comment.ReplaceAllString(text, ""), ";") {
		statement = strings.TrimSpace(statement)
		if statement != "" {
			a.add(statement)
		}
	}
	return a, nil
}

func (a *Addition) add(statement string) {
	if match := createIndex.FindStringSubmatch(statement); match != nil {
		a.Indexes = append(a.Indexes, Index{Name: match[1], Table: match[2], Definition: match[3]})
		return
	}
	a.Statements = append(a.Statements, statement)
	if match := createTable.FindStringSubmatch(statement); match != nil {
		table := Table{Name: match[1]}
		for _, column := range tableColumn.FindAllStringSubmatch(statement, -1) {
			table.Columns = append(table.Columns, Column{Name: column[1], Type: column[2]})
		}
		a.Tables = append(a.Tables, table)
	}
}
