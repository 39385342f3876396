package additions

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Addition is one SQL file.
type Addition struct {
	Version int
	Name    string // the file's name without the version and the extension
	Tables  []Table
	Views   []string
	Indexes []Index

	statements []string // all but CREATE INDEX, in order
	functions  []string // the names of the functions that it creates
	altered    []string // the tables that get columns
	columns    []string // those columns, as table.column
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

// create returns the statement that creates the index. option is the SQL between INDEX and the name.
func (i Index) create(option string) string {
	return fmt.Sprintf("CREATE INDEX %s %s ON %s %s", option, i.Name, i.Table, i.Definition)
}

// SQL returns the statements of the file.
func (a Addition) SQL() []string {
	statements := slices.Clone(a.statements)
	for _, i := range a.Indexes {
		statements = append(statements, i.create("IF NOT EXISTS"))
	}
	return statements
}

// relations returns the names of the tables and views that a creates.
func (a Addition) relations() (names []string) {
	for _, t := range a.Tables {
		names = append(names, t.Name)
	}
	return append(names, a.Views...)
}

// storesData reports whether a adds tables or columns.
func (a Addition) storesData() bool { return len(a.Tables) > 0 || len(a.columns) > 0 }

var (
	fileName       = regexp.MustCompile(`^(\d+)_(\w+)\.sql$`)
	comment        = regexp.MustCompile(`(?m)^\s*--.*$`)
	createTable    = regexp.MustCompile(`^CREATE TABLE IF NOT EXISTS (\w+) \(`)
	tableColumn    = regexp.MustCompile(`(?m)^\s+([a-z]\w*) +([A-Z]+)`)
	alterTable     = regexp.MustCompile(`^ALTER TABLE (\w+)\s+ADD COLUMN IF NOT EXISTS `)
	addColumn      = regexp.MustCompile(`ADD COLUMN IF NOT EXISTS (\w+)`)
	createIndex    = regexp.MustCompile(`(?s)^CREATE INDEX IF NOT EXISTS (\w+) ON (\w+) (.+)`)
	createView     = regexp.MustCompile(`^CREATE OR REPLACE VIEW (\w+)`)
	createFunction = regexp.MustCompile(`^CREATE OR REPLACE FUNCTION (\w+)`)
	foreignKey     = regexp.MustCompile(`\bREFERENCES\b`)
)

// readAll parses the files in dir, in the order of their names.
func readAll(files fs.FS, dir string) ([]Addition, error) {
	entries, err := fs.ReadDir(files, dir)
	if err != nil {
		return nil, err
	}
	var list []Addition
	for _, entry := range entries {
		file := path.Join(dir, entry.Name())
		text, err := fs.ReadFile(files, file)
		if err != nil {
			return nil, err
		}
		a, err := parse(entry.Name(), string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if a.Version != len(list)+1 {
			return nil, fmt.Errorf("%s: the version must be %d", file, len(list)+1)
		}
		list = append(list, a)
	}
	return list, nil
}

func parse(file, text string) (Addition, error) {
	match := fileName.FindStringSubmatch(file)
	if match == nil {
		return Addition{}, errors.New("the name must be NNN_name.sql")
	}
	version, err := strconv.Atoi(match[1])
	if err != nil {
		return Addition{}, err
	}
	a := Addition{Version: version, Name: match[2]}
	for statement := range strings.SplitSeq(comment.ReplaceAllString(text, ""), ";") {
		if err := a.add(strings.TrimSpace(statement)); err != nil {
			return Addition{}, err
		}
	}
	return a, nil
}

// add appends a statement, and notes what it creates.
func (a *Addition) add(statement string) error {
	switch {
	case statement == "":
		return nil
	case createIndex.MatchString(statement):
		match := createIndex.FindStringSubmatch(statement)
		a.Indexes = append(a.Indexes, Index{Name: match[1], Table: match[2], Definition: match[3]})
		return nil
	case foreignKey.MatchString(statement):
		return fmt.Errorf("a foreign key would get in the way of older releases: %s", statement)
	case createTable.MatchString(statement):
		table := Table{Name: createTable.FindStringSubmatch(statement)[1]}
		for _, column := range tableColumn.FindAllStringSubmatch(statement, -1) {
			table.Columns = append(table.Columns, Column{Name: column[1], Type: column[2]})
		}
		a.Tables = append(a.Tables, table)
	case alterTable.MatchString(statement):
		table := alterTable.FindStringSubmatch(statement)[1]
		a.altered = append(a.altered, table)
		for _, column := range addColumn.FindAllStringSubmatch(statement, -1) {
			a.columns = append(a.columns, table+"."+column[1])
		}
	case createView.MatchString(statement):
		a.Views = append(a.Views, createView.FindStringSubmatch(statement)[1])
	case createFunction.MatchString(statement):
		a.functions = append(a.functions, createFunction.FindStringSubmatch(statement)[1])
	default:
		return fmt.Errorf("package additions does not list this kind of statement: %s", statement)
	}
	a.statements = append(a.statements, statement)
	return nil
}
