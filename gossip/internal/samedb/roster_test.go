package samedb

import (
	"testing"
	"time"
)

func TestOneWayResults(t *testing.T) {
	const silence = Verdict(255)
	for name, test := range map[string]struct {
		results            []Verdict
		apart              time.Duration
		verdict            Verdict
		admitted, withheld bool
	}{
		"once":                  {[]Verdict{OneWay}, time.Second, Unknown, false, true},
		"repeated":              {[]Verdict{OneWay, OneWay}, time.Second, Different, false, false},
		"overlapping":           {[]Verdict{OneWay, OneWay}, time.Millisecond, Unknown, false, true},
		"then different":        {[]Verdict{OneWay, Different}, time.Millisecond, Different, false, false},
		"then the same":         {[]Verdict{OneWay, Same}, time.Second, Same, true, false},
		"then an outage":        {[]Verdict{OneWay, Unknown}, time.Second, Unknown, true, false},
		"then silence":          {[]Verdict{OneWay, silence}, time.Second, Unknown, false, true},
		"repeated past silence": {[]Verdict{OneWay, silence, OneWay}, time.Second, Different, false, false},
		"repeated, then outage": {[]Verdict{OneWay, OneWay, Unknown}, time.Second, Different, false, false},
		"repeated, then same":   {[]Verdict{OneWay, OneWay, Same}, time.Second, Same, true, false},
		"after a refusal":       {[]Verdict{Different, OneWay, Unknown}, time.Second, Different, false, false},
		"member, once":          {[]Verdict{Same, OneWay}, time.Second, Same, true, false},
		"member, repeated":      {[]Verdict{Same, OneWay, OneWay}, time.Second, Different, true, false},
		"member, two failovers": {[]Verdict{Same, OneWay, Unknown, OneWay}, time.Second, Same, true, false},
	} {
		var r Roster
		process := Process{Start: 1}
		now := time.Unix(1, 0)
		for _, verdict := range test.results {
			now = now.Add(test.apart)
			if verdict == silence {
				r.RecordSilence(process, now)
			} else {
				r.Record(process, Result{Verdict: verdict}, now)
			}
		}
		p, _ := r.Get(process.Start)
		if p.Verdict != test.verdict || p.Admitted != test.admitted || p.Withheld() != test.withheld {
			t.Errorf("%s: got the verdict %d, admitted: %t, withheld: %t", name, p.Verdict, p.Admitted, p.Withheld())
		}
	}
}
