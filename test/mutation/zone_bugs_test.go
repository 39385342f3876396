package mutation

// zoneBugs break the level zones=2.
var zoneBugs = []bug{
	{
		"count a holder in the same zone", "gossip",
		`theirs != "" && own != theirs`, `theirs != ""`,
		[]string{"zones"},
		"zones=2,resize,cut off a zone",
	},
}

// returningZoneBugs show if a peer in another zone receives a write before its predecessors.
var returningZoneBugs = []bug{
	{
		"ignore the predecessors of a write with zones=2", "cart",
		"r.zoneEventsLocked(d, want)", "span{end: extentOf(c.state)}",
		[]string{"zones"},
		"",
	},
}

// cutOffZoneBugs show if a zone that has lost the others acknowledges default writes.
var cutOffZoneBugs = []bug{
	{
		"do not wait for a preferred zone", "cart",
		"t.Clock.Elapsed() + int64(preferZonesFor)", "t.Clock.Elapsed()",
		[]string{"zones"},
		"",
	},
}

// drainBugs lose carts when nodes with local stores stop.
var drainBugs = []bug{
	{
		"stop when the local store has everything", "cart",
		"for s.env.Peers.NeedsHandover() {", "for false {",
		[]string{"dirty-read", "lost-write"},
		"drain,resize",
	},
	{
		"assume that the new owners have the carts", "gossip",
		"func(p *peer) *slotSet { return &p.handedOver }", "func(p *peer) *slotSet { return &p.owns }",
		[]string{"dirty-read", "lost-write"},
		"replace all",
	},
}
