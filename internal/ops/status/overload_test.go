package status

import (
	"strings"
	"testing"
	"time"
)

func TestOverloadIsANote(t *testing.T) {
	now := time.Now()
	refused := map[string]int64{"read": 70, "write": 50, "opening": 0}
	for want, o := range map[string]*Overload{
		"overloaded for 12s, and refuses 60% of reads, 50% of writes and 0% of openings": {
			Overloaded: true, Since: now.Add(-12 * time.Second), LastRefusal: now, Shares: map[string]float64{"read": 0.6, "write": 0.5},
		},
		"ago; requests refused since startup: read 70, write 50": {LastRefusal: now.Add(-time.Minute), Refused: refused},
	} {
		got := Judge(&Document{Time: now, Overload: o})
		if len(got) != 1 || got[0].Level != OK || !strings.Contains(got[0].Says, want) {
			t.Errorf("got %+v, want a note with %q", got, want)
		}
	}
	for _, o := range []*Overload{nil, {}, {LastRefusal: now.Add(-overloadShownFor), Refused: refused}} {
		if got := Judge(&Document{Time: now, Overload: o}); len(got) > 0 {
			t.Errorf("got %+v for %+v", got, o)
		}
	}
}

func TestBottlenecksAreNotes(t *testing.T) {
	now := time.Now()
	held := func(ago time.Duration) *Pricing {
		return &Pricing{Endpoints: []Endpoint{{Name: "quote", LastHeld: now.Add(-ago)}}}
	}
	quoting := func(e Endpoint) *Document { return &Document{Time: now, Pricing: &Pricing{Endpoints: []Endpoint{e}}} }
	for want, doc := range map[string]*Document{
		"have been queuing for 5s, and wait 2s": {Time: now, Overload: &Overload{QueuingSince: now.Add(-5 * time.Second), QueueDelay: 2}},
		"back end is the bottleneck":            {Time: now, Pricing: held(time.Second)},
		"in flight: 5, adaptive":                quoting(Endpoint{LastHeld: now, Concurrency: 5}),
		"in flight: 2, fixed":                   quoting(Endpoint{LastHeld: now, Concurrency: 2, FixedConcurrency: true}),
		"set a lower --quote-concurrency":       quoting(Endpoint{LastBusy: now, Concurrency: 64}),
		"paid orders wait 12s":                  {Time: now, Checkout: &Checkout{Webhooks: Webhooks{Pacing: Pacing{WaitSeconds: 12, InFlight: 4}}}},
	} {
		if got := Judge(doc); len(got) != 1 || got[0].Level != OK || !strings.Contains(got[0].Says, want) {
			t.Errorf("got %v, want a note with %q", got, want)
		}
	}
	if got := Judge(&Document{Time: now, Pricing: held(time.Hour)}); len(got) > 0 {
		t.Errorf("got %v an hour after the crowd", got)
	}
}
