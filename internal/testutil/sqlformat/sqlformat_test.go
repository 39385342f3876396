package sqlformat

import "testing"

func TestFormat(t *testing.T) {
	const sql = `SELECT a, ') FROM (' FROM t
		WHERE a = 1 AND EXISTS (SELECT 1 FROM other WHERE b = a) OR c`
	const want = `SELECT a, ') FROM ('
FROM t
WHERE a = 1
    AND EXISTS (
        SELECT 1
        FROM other
        WHERE b = a
    )
    OR c`

	if got := Format(sql, 30); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
