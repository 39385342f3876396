package mutation

// logBugs are in the code that reads the change log.
var logBugs = []bug{
	{
		"skip a transaction that commits after a later one", "cart/postgres/logpos",
		"m = m.extend(next, running)", "m = m.extend(next, nil)",
		[]string{"convergence", "stale"},
		"silent writes",
	},
	{
		"do not refresh a cart that the log shows to be behind", "cart",
		"t.apply(page.Changes)", "t.apply(nil)",
		[]string{"convergence", "stale"},
		"silent writes",
	},
	{
		"do not compare the carts in memory with a restored database", "cart",
		"return resident && version != stored", "return false && resident && version != stored",
		[]string{"came-back"},
		"go back",
	},
	{
		"do not save a cart that a restored database has lost", "cart",
		"return resident && version != stored", "return resident && stored != 0 && version != stored",
		[]string{"came-back"},
		"go back",
	},
}

// pullBugs are like logBugs, and need several regions.
var pullBugs = []bug{
	{
		"skip the periodic pull", "cart",
		"if s.behind || s.now() >= s.nextRound {", "if !s.behind { s.nextRound = s.now() + roundInterval }\nif s.behind {",
		[]string{"convergence"},
		"silent writes",
	},
	{
		"move a bookmark past entries that were not checked", "cart",
		"p.position = s.window.checked()", "p.position = s.window.head",
		[]string{"convergence"},
		"silent writes",
	},
	{
		"continue after a gap without comparing all carts", "cart",
		"p.position, p.passing, p.after = position, true, rules.ID{}", "p.position, p.compared = position, slots.Count",
		[]string{"convergence", "recovery"},
		"lose a region",
	},
	{
		"become active before pulling from remote regions", "gossip",
		"if r.reachable() && c.unpulledLocked(r) {\n\t\t\treturn false", "if false {\n\t\t\treturn false",
		[]string{"recovery"},
		"lose a region",
	},
}

// queueBugs are in the code of the review queues.
var queueBugs = []bug{
	{
		"do not enqueue a merged cart that changes", "cart",
		"if merged || becomesCustomerCart", "if merged && false || becomesCustomerCart",
		[]string{"lost-write", "resurfaced"},
		"",
	},
	{
		"dequeue a merged cart without reviewing it", "cart",
		"errs[i] = w.reviewQueued(ids[i])", "errs[i] = nil",
		[]string{"lost-write", "resurfaced"},
		"",
	},
}

// feedBugs are in the feed of changed carts.
var feedBugs = []bug{
	{
		"continue a feed's cursor on another server", "cart",
		"!logged.Rewound && logged.Server == c.Server", "!logged.Rewound",
		[]string{"feed"},
		"",
	},
	{
		"do not read the log during a pass of the feed", "cart",
		"changed := c.pendingCarts(logged.Changes)",
		"if c.inPass() && !page.Restarted { logged.Changes, logged.Next, logged.More = nil, c.position, true }\n" +
			"changed := c.pendingCarts(logged.Changes)",
		[]string{"feed"},
		"",
	},
	{
		"skip the rest of a commit that exceeds a page of the feed", "cart",
		"if n < len(changed) {", "if false {",
		[]string{"feed"},
		"",
	},
	{
		"ignore a late commit before one that exceeds a page of the feed", "cart",
		"if hash != c.Hash {", "if false {",
		[]string{"feed"},
		"",
	},
}
