package verify

import (
	"flag"
	"testing"
	"testing/synctest"
	"time"

	"cartd/internal/testutil/fakecart"
)

var trials = flag.Int("trials", 3, "number of trials for each kind of damage")

// Each trial damages one write, at a different point, while the clients keep writing to the same cart. The verification
// must find it.
func TestPlantedDamageIsFound(t *testing.T) {
	for name, damage := range map[string]fakecart.Damage{"intact": fakecart.Intact, "lost": fakecart.Lost, "doubled": fakecart.Doubled, "undone": fakecart.Undone} {
		for trial := range *trials {
			synctest.Test(t, func(t *testing.T) {
				s := &fakecart.Server{Damage: damage, DamageAfter: int64(trial % 100), Fault: fakecart.Every(37, fakecart.Fault{Reject: true})}
				w, err := Start(t.Context(), s.InMemory(t), Options{
					Duration: time.Hour, Writes: 150, Clients: 3, Carts: 6, Rest: 10 * time.Millisecond, Converge: time.Second, Seed: uint64(trial + 1),
				})
				if err != nil {
					t.Fatal(err)
				}
				defer w.Stop()
				w.Await(t.Context())
				v, err := w.Audit(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if (v.Broken() != "") != (damage != fakecart.Intact) {
					t.Errorf("%s, trial %d, %d units: %+v", name, trial, s.Damaged(), v)
				}
				if units := v.MissingUnits + v.ExtraUnits; v.Lost+v.Doubled > 0 && units != int64(s.Damaged()) {
					t.Errorf("%s, trial %d: got %d damaged units, want %d: %q", name, trial, units, s.Damaged(), v.Findings)
				}
			})
		}
	}
}
