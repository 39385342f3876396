package status

import "testing"

func TestSecondPrimaryIsAtRisk(t *testing.T) {
	for unused, want := range map[bool]string{
		false: "two database servers accept writes; keep db-2:5432, and stop db-1:5432, which is an old primary",
		true:  "two database servers accept writes; find out which has the latest real sales: db-2:5432 is in use here, and db-1:5432 was promoted",
	} {
		got := Judge(&Document{SecondPrimaries: []SecondPrimary{{Server: "db-1:5432", InUse: "db-2:5432", Unused: unused}}})
		if len(got) != 1 || got[0].Level != AtRisk || got[0].Says != want {
			t.Errorf("got %v, want at risk: %s", got, want)
		}
	}
}
