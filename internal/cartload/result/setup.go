package result

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Setup is what was measured, beside the load: versions, machine, durability, and the flags that shape requests, by their names.
// It has no header but Cart-Durability, since others may be secret.
type Setup map[string]string

// Differences tells in which ways the setups of runs differ, each as "mix: add=1 | browse=1".
func Differences(runs []*Result) (all []string) {
	recorded := slices.DeleteFunc(slices.Clone(runs), func(r *Result) bool { return r.Setup == nil })
	if len(recorded) < len(runs) {
		all = append(all, "versions, mix, lines, durability, machine: not recorded by an older cartload")
	}
	joint := jointSetup(recorded)
	for _, name := range slices.Sorted(maps.Keys(joint)) {
		if joint[name] != recorded[0].Setup[name] {
			all = append(all, name+": "+joint[name])
		}
	}
	return all
}

// jointSetup has all values that any of the runs has.
func jointSetup(runs []*Result) Setup {
	joint := make(Setup)
	for _, r := range runs {
		maps.Copy(joint, r.Setup)
	}
	for name := range joint {
		joint[name] = strings.Join(Distinct(runs, func(r *Result) string { return cmp.Or(r.Setup[name], "not recorded") }), " | ")
	}
	return joint
}

// Distinct returns what runs have, each once, in their order.
func Distinct(runs []*Result, of func(*Result) string) (values []string) {
	for _, r := range runs {
		if v := of(r); !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	return values
}
