package mutation

// bug is a change to one line or a few of a function, or to a constant that is declared alone, after which the simulation has to fail.
type bug struct {
	name     string
	folder   string // in or below which that file is
	old, new string
	by       []string // the checkers that may be the first to see it
	often    string   // the fault that brings it to light; none: any
}

var bugs = []bug{
	{
		"own slots until the end", "gossip",
		"if !c.draining {", "if c != nil {",
		[]string{"dirty-read", "lost-write", "placement", "convergence"},
		"resize",
	},
	{
		"leave before others have what the database lacks", "cart",
		"s.replicator.HandedOver()", "s.replicator.Peers() > 0",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"skip the wait for acknowledgements", "cart",
		"if err := s.awaitSafe(ctx, r, ch, q.Durability); err != nil {", "if err := ctx.Err(); err != nil {",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"join a delta without its base", "crdt",
		"if !s.VV.Descends(d.Base) {", "if false {",
		[]string{"lost-write", "resurfaced", "equal-bytes"},
		"",
	},
	{
		"merge deltas by the present state", "cart",
		"e.delta = crdt.Merge(e.delta, delta)",
		"e.delta = &crdt.Delta{State: crdt.Merge(e.delta, delta).State, Base: crdt.Merge(e.delta, delta).Base}",
		[]string{"resurfaced", "equal-bytes"},
		"",
	},
	{
		"reuse a replica id", "cart",
		"r.latest, r.stored = stored, extentOf(stored)",
		"r.latest, r.stored, r.replica = stored, extentOf(stored), crdt.ReplicaID(id[1])+1",
		[]string{"unique-dots", "lost-write", "equal-bytes", "dirty-read", "convergence", "resurfaced"},
		"",
	},
	{
		"overwrite a snapshot", "test/sim",
		"state = crdt.Join(state, c.State)", "state = c.State",
		[]string{"dirty-read", "lost-write", "convergence"},
		"",
	},
	{
		"drop the rejoin loop", "gossip",
		"if now.Before(r.next) {", "if now.Before(r.next) || r.pause == rejoinEvery {",
		[]string{"convergence"},
		"",
	},
	{
		"count an alias twice", "crdt",
		"if counted {", "if counted && false {",
		[]string{"counted-twice"},
		"",
	},
	{
		"serve a fragment as the whole cart", "cart",
		"if err != nil && r.durable == nil && !began {", "if err != nil && r.durable == nil && !began && !sh.keeps(id) {",
		[]string{"part"},
		"",
	},
	{
		"readers see what is not durable", "cart",
		"return s.shown(r.durable, a), nil", "return r.latest, nil",
		[]string{"dirty-read"},
		"",
	},
	{
		"evict what the store lacks", "cart",
		"!r.differs && !r.dirty()", "!r.differs",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"take one holder for enough", "cart",
		"c.safe = r.service.enough(c.holders, c.author)", "c.safe = true",
		[]string{"dirty-read"},
		"",
	},
	{
		"mark as stored what was not taken", "cart",
		"r.stored = r.stored.join(extentOf(r.taken))", "r.stored = r.stored.join(extentOf(r.latest))",
		[]string{"dirty-read", "lost-write", "convergence"},
		"",
	},
	{
		"lose held fragments at a load", "cart",
		"\t\t\t_ = s.joinOne(r, f.delta(), f.safe, f.sender) // it fits\n", "\t\t\t_ = f\n",
		[]string{"dirty-read", "lost-write", "part"},
		"",
	},
	{
		"take a commit to a node's own file for safe", "cart",
		"return s.replicator == nil || s.shared }", "return true }",
		[]string{"dirty-read"},
		"",
	},
	{
		"acknowledge what was refused", "gossip",
		"p.refuse(index, lacks)", "_ = lacks",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"forget what was not joined when a link comes up", "gossip",
		"if equal {", "if equal || true {",
		[]string{"convergence", "dirty-read"},
		"",
	},
	{
		"take for saved what a database had once", "cart",
		"!saving {\n\t\tr.stored = stored", "!saving {\n\t\tr.stored = r.stored.join(stored)",
		[]string{"came-back"},
		"go back",
	},
	{
		"look only at what the database has", "cart",
		"case found && is == version:", "case found && is == version, !found:",
		[]string{"came-back"},
		"go back",
	},
	{
		"hand over retained writes only if a standby is listed", "cart",
		"case t.lag == 0, s.awaitStandbys(", "case t.lag == 0, !s.hasStandbys(), s.awaitStandbys(",
		[]string{"came-back"},
		"fail over",
	},
	{
		"retain writes for a quarter of the lag", "cart",
		"t.now()-saved < generations", "t.now()-saved < generations/4",
		[]string{"came-back"},
		"fail over",
	},
	{
		"pass on what was passed on", "gossip",
		"if own || forwarded {", "if own {",
		[]string{"forward"},
		"resize",
	},
	{
		"end a handover before all owners have the slot", "gossip",
		"if !p.handedOver.has(slot) {", "if false {",
		[]string{"convergence", "dirty-read", "lost-write", "left-over"},
		"resize",
	},
	{
		"let go of a slot with its ownership", "gossip",
		"c.beginHandover(lost)", "_ = lost",
		[]string{"dirty-read", "lost-write", "convergence"},
		"resize",
	},
	{
		"give a newcomer nothing of what the database lacks", "gossip",
		"if !known.has(slot) {", "if !known.has(slot) && false {",
		[]string{"dirty-read", "lost-write", "part"},
		"restart all",
	},
	{
		"be ready before the others gave what the database lacks", "gossip",
		"p.needsSync && !left.empty():", "p.needsSync && !left.empty() && false:",
		[]string{"dirty-read", "lost-write"},
		"restart all",
	},
	{
		"tell who follows a cart of what comes while it is not in memory only", "cart",
		"r.service.shard(r.id).tell(r.id)", "_ = r.id",
		[]string{"stale"},
		"",
	},
	{
		"let who follows a cart wait at a node that has lost it", "cart",
		"if changed.has(id) {\n\t\t\t\tn.tell()", "if false && changed.has(id) {\n\t\t\t\tn.tell()",
		[]string{"stale"},
		"resize",
	},
	{
		"purge by the clock of this node alone", "cart",
		"now, err := s.agreedTime(ctx)", "now, err := s.now(), error(nil)\ns.purges.many = purgeTimer{running: true, since: 1} // for a day",
		[]string{"purged"},
		"purge",
	},
	{
		"take carts for old that were made while the clock was behind", "cart",
		"if step > 0 {", "if false {",
		[]string{"session", "lost-write", "liveness", "dirty-read", "purged"},
		"long ago",
	},
	{
		"refuse what a clock wrote that had leapt", "cart",
		"const maxAhead = 100 * 365 * 24 * time.Hour", "const maxAhead = 5 * time.Minute",
		[]string{"convergence", "liveness", "lost-write"},
		"set back",
	},
	{
		"believe a clock that has leapt", "cart",
		"s.clock.last.Store(&next)", "next.off, next.slow = 0, nil\ns.clock.last.Store(&next)",
		[]string{"counted-twice", "session", "lost-write", "dirty-read", "unreadable"},
		"leap",
	},
	{
		"measure the time that passes by the clock on the wall", "cart",
		"return int64(s.passed() + 24*time.Hour)", "return s.now().UnixNano()",
		[]string{"convergence", "liveness", "dirty-read", "came-back", "left-over"},
		"set back",
	},
	{
		"take a context for seen without its checkpoints", "cart",
		".find(name); !found {\n\t\t\treturn false", ".find(name); !found {\nreturn true",
		[]string{"session"},
		"",
	},
	{
		"leave out the checkpoints that one builds on", "cart",
		"todo = append(todo, one.checkpoints...)", "_ = todo",
		[]string{"resurfaced", "quantity", "lost-write"},
		"",
	},
	{
		"let a checkpoint come before what it covers", "cart",
		"event.Observe(e.state, d)", "_ = d",
		[]string{"session", "resurfaced", "lost-write", "quantity"},
		"",
	},
	{
		"keep the vector short by going on under a replica id that is in it", "cart",
		"r.latest, r.stored = stored, extentOf(stored)",
		"r.latest, r.stored = stored, extentOf(stored)\nif len(stored.VV) > 1 { r.replica = stored.VV[0].Replica }",
		[]string{"unique-dots", "equal-bytes"},
		"",
	},
}

// bugsBetweenRegions are bugs that it takes several regions to see.
var bugsBetweenRegions = []bug{
	{
		"take nothing from a region whose clocks are ahead", "cart",
		"const maxAhead = 100 * 365 * 24 * time.Hour", "const maxAhead = 5 * time.Minute",
		[]string{"convergence"},
		"drift",
	},
	{
		"a bridge acknowledges before it delivers", "gossip",
		"\tif x.process == 0 {\n",
		"\tif x.process == 0 {\n" +
			"c.sendToRegion(r, &envelope{process: x.origin, item: item{kind: kindReceipt, n: x.receipt, m: 1}})\n",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"count who refused to hold", "gossip",
		"if it.m == 0 || k.held == nil", "if k.held == nil",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"have regions confirm an older state than the write's", "cart",
		"remote.CrossAndConfirm(r.id, recalled(state), held)", "remote.CrossAndConfirm(r.id, recalled(r.oldest), held)",
		[]string{"regions"},
		"regions=2",
	},
	{
		"count two owners in one region as two regions", "cart",
		"if !slices.Contains(others, region) {", "if !slices.Contains(others, region) || true {",
		[]string{"regions"},
		"regions=2",
	},
	{
		"compare regions for a reason only", "gossip",
		"return p.region != nil && !p.shared.empty()", "return false && !p.shared.empty()",
		[]string{"convergence"},
		"",
	},
	{
		"be active before the region was compared with others", "gossip",
		"return p.up && p.needsSync }) {", "return false }) {",
		[]string{"recovery"},
		"lose a region",
	},
}

var bugsOfCustomers = []bug{
	{
		"leave late writes behind", "cart",
		"return by.Rejoin(hers, id, guest), nil", "return nil, nil",
		[]string{"lost-write", "resurfaced"},
		"",
	},
	{
		"keep a cart that went into an erased one", "cart",
		"_, err := s.eraseGuest(ctx, id, Default)", "var err error",
		[]string{"resurfaced"},
		"",
	},
	{
		"sweep while a region is cut off", "cart",
		"for s.caughtUp() {", "for {",
		[]string{"lost-write"},
		"",
	},
	{
		"show what an old backup brings back", "cart",
		"return withoutLapsed(s)", "return s",
		[]string{"resurfaced"},
		"",
	},
}
