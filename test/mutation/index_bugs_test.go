package mutation

// The bugs in this file are in code that only index mode relies on. Each names the bug that takes its place in log mode.

// indexBugs show in a single region.
var indexBugs = []bug{
	{ // see "do not save a cart that a restored database has lost"
		"ignore carts that are missing from the database", "cart",
		"case found && version == indexed:", "case found && version == indexed, !found:",
		[]string{"came-back"},
		"go back",
	},
	{ // for slots that are not indexed yet; see "skip differing carts in repair"
		"send a new node no unsaved changes", "gossip",
		"if !known.has(slot) {", "if !known.has(slot) && false {",
		[]string{"unsaved", "dirty-read", "lost-write", "part"},
		"restart all",
	},
}

// indexBugsBetweenRegions need several regions.
var indexBugsBetweenRegions = []bug{
	{ // see "skip the periodic pull"
		"skip the periodic repair between regions", "gossip",
		"opens := !c.usesLog", "opens := false && !c.usesLog",
		[]string{"convergence"},
		"",
	},
	{ // in log mode, sessions carry no stored carts; see "become active before pulling from remote regions"
		"become active before syncing with remote regions", "gossip",
		"(r.remotes, func(p *peer) bool { return p.up && p.needsSync })", "(r.remotes, func(p *peer) bool { return false })",
		[]string{"recovery"},
		"lose a region",
	},
}

// localStoreBugs need nodes that each have a local store. Those keep no log, so the bugs have no counterpart.
var localStoreBugs = []bug{
	{
		"ask only the owners for a missing cart", "gossip",
		"maySkip && !p.mayHold(f.slot, now)", "(maySkip || reach == lookup.Holders) && !p.owns.has(f.slot)",
		[]string{"not-found"},
		"replace all",
	},
	{
		"assume that a stored cart has the base of a change", "cart",
		"case version == store.VectorHash(id, d.Base):", "case version != 0:",
		[]string{"stranded"},
		"",
	},
	{
		"treat a commit to a local store as safe", "cart",
		"return m != ClusterLocal }", "return true }",
		[]string{"dirty-read"},
		"",
	},
}
