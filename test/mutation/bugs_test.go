package mutation

// bug is a textual change that the simulation must detect. It lies within one function body, or is the declaration of
// a single constant.
type bug struct {
	name     string
	folder   string // the directory tree to search for old
	old, new string
	checkers []string // the checkers that may detect it first
	fault    string   // the simulation's FAULT that exposes it, or empty for any
}

// bugs show in a single region. All lists run in log mode, except those of index_bugs_test.go.
var bugs = []bug{
	{
		"keep owning slots while draining", "gossip",
		"if !c.draining {", "if c != nil {",
		[]string{"dirty-read", "lost-write", "placement", "convergence"},
		"scale in,long outage",
	},
	{
		"stop before peers have the unsaved changes", "cart",
		"t.Peers.HandedOver()", "t.Peers.Peers() > 0",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"skip the wait for acknowledgements", "cart",
		"result.Reached, err = r.Await(ctx, ch, q.Durability)", "err = ctx.Err()",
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
		"r.latest, r.stored = f.stored, extentOf(f.stored)",
		"r.latest, r.stored, r.replica = f.stored, extentOf(f.stored), crdt.ReplicaID(r.id[1])+1",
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
		"if now.Before(r.next) {", "if r.backoff.Min == rejoinEvery { return nil }\n\tif now.Before(r.next) {",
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
		"if !hasState {", "if !hasState && !sh.hasFragments(id) {",
		[]string{"part"},
		"long outage,low memory",
	},
	{
		"show pending changes to readers", "cart",
		"return s.visibleState(r.Durable(), a), nil", "return r.Latest(), nil",
		[]string{"dirty-read"},
		"",
	},
	{
		"evict dirty carts", "cart",
		"!inFlight && !r.dirtyLocked()", "!inFlight",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"treat one holder as a quorum", "cart",
		"c.safe = r.table.enoughAcks(c.holders, c.author)", "c.safe = true",
		[]string{"dirty-read"},
		"",
	},
	{
		"mark changes as saved that were not in the commit", "cart",
		"r.stored = r.stored.join(extentOf(r.taken))", "r.stored = r.stored.join(extentOf(r.latest))",
		[]string{"dirty-read", "lost-write", "convergence"},
		"",
	},
	{
		"lose held fragments at a load", "cart",
		"_ = t.joinOneLocked(r, f.delta(), f.safe, f.sender)", "_ = f",
		[]string{"dirty-read", "lost-write", "part"},
		"",
	},
	{
		"acknowledge rejected payloads", "gossip",
		"p.reject(rejection{index: index, needsState: needsState})", "_ = index",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"skip differing carts in repair", "gossip",
		"if equal {", "if equal || true {",
		[]string{"unsaved", "convergence", "dirty-read"},
		"restart all",
	},
	{
		"ignore that a rollback lost saved changes", "cart",
		"!saving {\n\t\tr.stored = stored", "!saving {\n\t\tr.stored = r.stored.join(stored)",
		[]string{"came-back"},
		"go back",
	},
	{
		"hand over retained writes only if a standby is listed", "cart",
		"if j.awaitStandbys(ctx, ShortStandbyWait) {", "if !j.hasStandbys() || j.awaitStandbys(ctx, ShortStandbyWait) {",
		[]string{"came-back"},
		"fail over",
	},
	{
		"retain writes for a quarter of the lag", "cart",
		"ret.now()-saved < generations", "ret.now()-saved < generations/4",
		[]string{"came-back"},
		"fail over",
	},
	{
		"forward a request twice", "test/sim",
		"here := forwarded || n.core.Forward(", "here := n.core.Forward(",
		[]string{"forward"},
		"resize",
	},
	{
		"end a handover before all owners have the slot", "gossip",
		"if !p.handedOver.has(slot) {", "if false {",
		[]string{"convergence", "dirty-read", "lost-write", "left-over"},
		"resize,long outage",
	},
	{
		"drop a lost slot without a handover", "gossip",
		"c.beginHandoverLocked(lost)", "_ = lost",
		[]string{"dirty-read", "lost-write", "convergence"},
		"scale in,long outage",
	},
	{
		"become ready before receiving the unsaved changes", "gossip",
		"p.needsSync && !left.empty():", "p.needsSync && !left.empty() && false:",
		[]string{"unsaved", "dirty-read", "lost-write"},
		"restart all",
	},
	{
		"do not notify the followers of a resident cart", "cart",
		"r.table.shard(r.id).notify(r.id)", "_ = r.id",
		[]string{"stale"},
		"",
	},
	{
		"do not notify followers when a slot is lost", "cart",
		"if changed.has(id) {\n\t\t\t\tn.notifyLocked()", "if false && changed.has(id) {\n\t\t\t\tn.notifyLocked()",
		[]string{"stale"},
		"resize,long outage",
	},
	{
		"purge by the clock of this node alone", "cart",
		"now, err := j.agreedTime(ctx)", "now, err := j.Clock.Wall(), error(nil)\nj.large = purgeTimer{running: true, since: 1} // for a day",
		[]string{"purged"},
		"purge",
	},
	{
		"expire carts that were written while the clock was behind", "cart",
		"if step > 0 {", "if false {",
		[]string{"session", "liveness", "purged"},
		"boot long ago",
	},
	{
		"trust a clock that has jumped", "cart",
		"c.last.Store(&next)", "next.Offset, next.Slow = 0, nil\nc.last.Store(&next)",
		[]string{"counted-twice", "session", "lost-write", "dirty-read", "unreadable", "denied"},
		"leap",
	},
	{
		"measure elapsed time with the wall clock", "cart",
		"return int64(c.uptime() + 24*time.Hour)", "return c.Wall().UnixNano()",
		[]string{"convergence", "liveness", "dirty-read", "came-back", "left-over"},
		"set back",
	},
	{
		"treat a context as seen without its checkpoints", "cart",
		".find(name); !found {\n\t\t\treturn false", ".find(name); !found {\nreturn true",
		[]string{"session"},
		"",
	},
	{
		"ignore the checkpoints that a checkpoint refers to", "cart",
		"todo = append(todo, one.checkpoints...)", "_ = todo",
		[]string{"resurfaced", "quantity", "lost-write"},
		"",
	},
	{
		"deliver a checkpoint before the events that it covers", "cart",
		"event.Observe(e.state, d)", "_ = d",
		[]string{"session", "resurfaced", "lost-write", "quantity"},
		"flicker,long outage",
	},
	{
		"reuse a replica id from the version vector", "cart",
		"r.latest, r.stored = f.stored, extentOf(f.stored)",
		"r.latest, r.stored = f.stored, extentOf(f.stored)\nif len(f.stored.VV) > 1 { r.replica = f.stored.VV[0].Replica }",
		[]string{"unique-dots", "equal-bytes"},
		"",
	},
}

// bugsBetweenRegions show only in simulations with several regions.
var bugsBetweenRegions = []bug{
	{ // within a region, the change log delivers the rejected events
		"reject events from a clock that jumped ahead", "cart",
		"const MaxAhead = 100 * 365 * 24 * time.Hour", "const MaxAhead = 5 * time.Minute",
		[]string{"convergence", "liveness", "lost-write"},
		"set back",
	},
	{
		"reject events from a region whose clocks are ahead", "cart",
		"const MaxAhead = 100 * 365 * 24 * time.Hour", "const MaxAhead = 5 * time.Minute",
		[]string{"convergence"},
		"drift",
	},
	{
		"a bridge acknowledges before it delivers", "gossip",
		"\tif x.process == 0 {\n",
		"\tif x.process == 0 {\n" +
			"c.sendToRegionLocked(r, &envelope{process: x.origin, item: item{kind: kindReceipt, n: x.receipt, m: 1}})\n",
		[]string{"dirty-read", "lost-write", "regions"},
		"",
	},
	{
		"count a negative receipt as a holder", "gossip",
		"if it.m == 0 || k.held == nil", "if k.held == nil",
		[]string{"dirty-read", "lost-write"},
		"",
	},
	{
		"have regions confirm an older state than the write's", "cart",
		"t.Peers.CrossAndConfirm(r.id, statePayload(state), held)", "t.Peers.CrossAndConfirm(r.id, statePayload(r.oldest), held)",
		[]string{"regions"},
		"regions=2",
	},
	{
		"count two owners in one region as two regions", "cart",
		"if !slices.Contains(others, region) {", "if !slices.Contains(others, region) || true {",
		[]string{"regions"},
		"regions=2",
	},
}

var customerBugs = []bug{
	{
		"leave late writes behind", "cart",
		"return by.Rejoin(target, id, guest), nil", "return nil, nil",
		[]string{"lost-write", "resurfaced"},
		"",
	},
	{
		"keep a guest cart that was merged into an erased cart", "cart",
		"_, err := m.eraseGuest(ctx, id, store.Listed{ID: into, State: target}, want)", "var err error",
		[]string{"resurfaced"},
		"",
	},
	{
		"sweep while a region is cut off", "cart",
		"for m.o.Carts.CaughtUp() {", "for {",
		[]string{"lost-write"},
		"",
	},
	{
		"show expired lines from an old backup", "cart",
		"return withoutLapsed(s)", "return s",
		[]string{"resurfaced"},
		"",
	},
}
