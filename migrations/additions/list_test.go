package additions

import (
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"cartd/internal/testutil"
	"cartd/migrations"
)

func TestInvalidFiles(t *testing.T) {
	const valid = "CREATE INDEX IF NOT EXISTS a ON carts (id);"
	for _, c := range []struct{ file, text, want string }{
		{"notes.sql", valid, "NNN_name.sql"},
		{"002_gap.sql", valid, "the version must be 1"},
		{"001_a.sql", "CREATE TABLE a (id BYTEA);", "kind of statement"},
		{"001_a.sql", "CREATE TRIGGER a AFTER DELETE ON carts EXECUTE FUNCTION f();", "kind of statement"},
		{"001_a.sql", "CREATE TABLE IF NOT EXISTS a (id BYTEA REFERENCES carts);", "foreign key"},
	} {
		_, err := readAll(fstest.MapFS{c.file: {Data: []byte(c.text)}}, ".")
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %q: got %v, want %q", c.file, c.text, err, c.want)
		}
	}
}

// releasedSQL is the numbered migration of each schema.
func releasedSQL(t *testing.T) map[*Schema]string {
	t.Helper()
	read := func(files fs.FS, name string) string {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	return map[*Schema]string{
		Carts:  read(migrations.Postgres, "postgres/00001_carts.sql"),
		Ledger: read(migrations.Ledger, "ledger/postgres/00001_ledger.sql"),
	}
}

// namesAfter returns each name in text that follows a match of the pattern.
func namesAfter(pattern, text string) (names []string) {
	for _, match := range regexp.MustCompile(pattern+`(\w+)`).FindAllStringSubmatch(text, -1) {
		names = append(names, match[1])
	}
	return names
}

// An index that sorts after lastIndex could be built by a node just before a restore creates it.
func TestLastIndexIsLast(t *testing.T) {
	for s, released := range releasedSQL(t) {
		names := namesAfter("CREATE (?:UNIQUE )?INDEX ", released)
		for _, a := range s.Additions {
			for _, i := range a.Indexes {
				names = append(names, i.Name)
			}
		}
		if last := slices.Max(names); last != s.lastIndex {
			t.Errorf("the last index is %s, want %s", last, s.lastIndex)
		}
	}
}

func TestManualListsEveryTableAndView(t *testing.T) {
	want := []string{"goose_db_version", "goose_lock", migrations.LedgerVersions}
	var wantFiles []string
	for s, released := range releasedSQL(t) {
		want = append(want, s.versions)
		want = append(want, namesAfter("CREATE TABLE ", released)...)
		for _, a := range s.Additions {
			want = append(want, a.relations()...)
			wantFiles = append(wantFiles, a.Name)
		}
	}
	manual := testutil.ReadFile(t, "docs", "reference", "database.md")
	wantRows(t, manual, "## Tables and views", want)
	wantRows(t, manual, "## Additions to the schema", wantFiles)
}

// wantRows checks the names in the first column of the tables in a section, and that no cell is empty.
func wantRows(t *testing.T, manual, heading string, want []string) {
	t.Helper()
	_, section, _ := strings.Cut(manual, "\n"+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	got := namesAfter("(?m)^\\| `", section)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("%q in docs/reference/database.md lists\n%v, want\n%v", heading, got, want)
	}
	if regexp.MustCompile(`\| *\|`).MatchString(section) {
		t.Errorf("%q in docs/reference/database.md has an empty cell", heading)
	}
}
