package result

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Setup records the circumstances of a run by name: versions, machine, durability, and the flags that shape requests.
// It includes no header except Cart-Durability, because others may be secret.
type Setup map[string]string

// Differences lists the settings that differ between runs, each in the form "mix: add=1 | browse=1".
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

// jointSetup merges the runs' setups. A setting that differs lists all its values, separated by " | ".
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

// Distinct applies of to each run and returns the distinct values in order of first appearance.
func Distinct(runs []*Result, of func(*Result) string) (values []string) {
	for _, r := range runs {
		if v := of(r); !slices.Contains(values, v) {
			values = append(values, v)
		}
	}
	return values
}
