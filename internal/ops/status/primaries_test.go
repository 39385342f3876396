package status

import "testing"

func TestSecondPrimaryIsAtRisk(t *testing.T) {
	for unused, kind := range map[bool]string{false: "an old primary", true: "a promoted standby that no node has used"} {
		got := Judge(&Document{SecondPrimaries: []SecondPrimary{{Server: "db-1:5432", InUse: "db-2:5432", Unused: unused}}})
		want := "two database servers accept writes; keep db-2:5432, and stop db-1:5432, which is " + kind
		if len(got) != 1 || got[0].Level != AtRisk || got[0].Says != want {
			t.Errorf("got %v, want at risk: %s", got, want)
		}
	}
}
