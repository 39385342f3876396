package pgtest

import "testing"

func TestExecRetriesAfterDeadlock(t *testing.T) {
	url := Start(t).URL
	for _, statement := range []string{
		"CREATE SEQUENCE tries; CREATE TABLE done (try BIGINT)",
		"INSERT INTO done VALUES (nextval('tries')); DO $$ BEGIN IF currval('tries') < 3 THEN RAISE deadlock_detected; END IF; END $$",
	} {
		if err := Exec(url, statement); err != nil {
			t.Fatal(err)
		}
	}
	if rows, err := Count(url, "done"); rows != 1 || err != nil {
		t.Errorf("got %d rows and error %v, want 1 row", rows, err)
	}
	if Exec(url, "SELECT 1/0") == nil {
		t.Error("Exec returned nil for a division by zero")
	}
}
