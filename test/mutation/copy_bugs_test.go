package mutation

// The bugs in this file keep a node from using a copy of a cart, or make it trust one too much.

// threeRegionBugs show among the random faults of three regions.
var threeRegionBugs = []bug{
	{
		"deny a cart without asking a third region", "cart",
		"if scope < source.ByID {", "if scope < source.Scopes {",
		[]string{"denied"},
		"cut a pair",
	},
}

var partialPartitionBugs = []bug{
	{
		"do not ask a third region for the changes of a context", "cart",
		"t.startSearchLocked(r)", "_ = r",
		[]string{"unavailable"},
		"",
	},
}

var outageBugs = []bug{
	{
		"ask no other region for a guest's cart without the database", "cart",
		"case scope > source.ForCustomer:", "case false:",
		[]string{"unavailable"},
		"",
	},
	{
		"assume without the database that a customer has no cart", "cart",
		"far = t.searchRegionsForCustomer(id, near.absent)", "far = outcome{absent: true}",
		[]string{"unavailable", "lost-write"},
		"",
	},
}

var standbyBugs = []bug{
	{
		"let a standby rule out a guest's cart", "cart",
		"case storeFailed && f.absent:", "case storeFailed && f.absent:\nreturn rules.ErrNotFound\ncase false:",
		[]string{"denied"},
		"",
	},
	{
		"read a lagging standby without the retained writes", "cart",
		"parts = append(parts, part)", "if !sh.table.Store.Failing() { parts = append(parts, part) }",
		[]string{"unavailable", "resurfaced"},
		"",
	},
}

var destroyedSourceBugs = []bug{
	{
		"do not retain pulled changes", "cart",
		"p.batch.table.RetainPulled(p.change.ID, p.change.State)", "_ = p",
		[]string{"came-back"},
		"",
	},
}
