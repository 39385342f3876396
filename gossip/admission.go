package gossip

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"cartd/gossip/internal/samedb"
	"cartd/gossip/replication"

	"github.com/hashicorp/memberlist"
)

var (
	errDatabase    = errors.New("the peer uses another database")
	errNotCompared = errors.New("the peer's database has not been compared yet")
)

// admission keeps processes with another database out of the region.
//
// It keeps them out of memberlist too. Two installations in one pool would learn of all of each other's future processes,
// and would merge as soon as one of those started during a database outage.
type admission struct {
	node    *Node
	roster  samedb.Roster
	running sync.WaitGroup

	mu        sync.Mutex               // may be taken while members.mu is held
	comparing map[uint64]chan struct{} // by start id; closed when the comparison that this node began has ended
	missed    map[uint64]bool          // processes in comparing whose announcement was dropped
}

func newAdmission(n *Node) *admission {
	return &admission{node: n, comparing: make(map[uint64]chan struct{}), missed: make(map[uint64]bool)}
}

func processOf(m replication.Member) samedb.Process {
	return samedb.Process{Start: m.Start, Name: m.Name, LinkAddr: m.LinkAddr}
}

// subject returns the process that n announces, and whether it needs admission. Nodes with local stores do not, and
// neither do some that are too old to link with.
func (a *admission) subject(n *memberlist.Node) (samedb.Process, bool) {
	other, roles, err := decodeMetadataWithRoles(n.Name, n.Address(), n.Meta)
	self := a.node.o.Member
	isPeer := err == nil && other.Region == self.Region && other.Start != self.Start
	return processOf(other), isPeer && roles&roleCompares != 0
}

// checkAnnouncement returns nil if memberlist may accept the announcement n. It must not block, so it drops the announcement
// of an unknown process, and begins a comparison that ends with a join.
func (a *admission) checkAnnouncement(n *memberlist.Node) error {
	process, needed := a.subject(n)
	if !needed {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, known := a.roster.Get(process.Start); known {
		return a.checkRefused(process.Start)
	}
	a.beginLocked(process)
	a.missed[process.Start] = true
	return errNotCompared
}

// checkRefused returns errDatabase if the process has been refused, or its admission is withheld.
func (a *admission) checkRefused(start uint64) error {
	if p, known := a.roster.Get(start); known && !p.Admitted {
		return errDatabase
	}
	return nil
}

// checkJoin compares databases with the unknown processes on the other side of a join. If that side is not this node's
// region, it returns errDatabase with the names of the refused processes.
func (a *admission) checkJoin(nodes []*memberlist.Node) error {
	var subjects []samedb.Process
	alive := 0
	for _, n := range nodes {
		if n.State != memberlist.StateAlive {
			continue
		}
		alive++
		if process, needed := a.subject(n); needed {
			subjects = append(subjects, process)
		}
	}
	a.awaitDecisions(subjects)
	var refused []string
	for _, process := range subjects {
		switch p, _ := a.roster.Get(process.Start); {
		case p.Verdict == samedb.Same:
			return nil
		case !p.Admitted:
			refused = append(refused, process.Name)
		}
	}
	// An established node must find its peers again, even if they have admitted a process that it refuses.
	mayHavePeers := len(refused) < alive && a.node.members.state() != replication.Joining
	if len(refused) == 0 || mayHavePeers {
		return nil
	}
	return fmt.Errorf("%w: %s", errDatabase, strings.Join(refused, ", "))
}

// awaitDecisions returns once each of the processes is admitted, withheld or refused, or the node stops.
func (a *admission) awaitDecisions(processes []samedb.Process) {
	var pending []<-chan struct{}
	a.mu.Lock()
	for _, process := range processes {
		if _, known := a.roster.Get(process.Start); !known {
			pending = append(pending, a.beginLocked(process))
		}
	}
	a.mu.Unlock()
	for _, done := range pending {
		<-done
	}
}

// markSeeds records that the join of a seed has failed with an error of checkJoin. The address does not identify the refusing
// processes, because a seed may be a load balancer, and memberlist passes on only the text of the error.
func (a *admission) markSeeds(err error) {
	a.roster.MarkSeeds(func(name string) bool { return strings.Contains(err.Error(), name) })
	a.node.members.signal()
}

// members returns the other members of the region, and whether this process is a newcomer.
func (a *admission) members() (members samedb.Members, newcomer bool) {
	self, others := a.node.members.all()
	members = make(samedb.Members, len(others))
	for _, other := range others {
		members[other.Start] = other.State == replication.Active
	}
	return members, self.State == replication.Joining
}

// standing returns the standing of this process, and the name of the process that keeps it from serving, if any.
func (a *admission) standing() (standing samedb.Standing, refusedBy string) {
	members, newcomer := a.members()
	if !newcomer {
		return samedb.Established, ""
	}
	by, refused := a.roster.Refuser(members)
	if refused && by.Standing == samedb.Established {
		return samedb.Excluded, by.Name
	}
	return samedb.Newcomer, by.Name
}

// pending reports whether a process is waiting for its first comparison.
func (a *admission) pending() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for start := range a.comparing {
		if _, known := a.roster.Get(start); !known {
			return true
		}
	}
	return false
}

// Database is a store that the nodes of a region share.
type Database interface {
	// WriteProbe stores a value for at least the duration of a comparison.
	WriteProbe(ctx context.Context, value int64) error
	// FindProbes reports which of two values are stored, as of one snapshot.
	FindProbes(ctx context.Context, own, other int64) (hasOwn, hasOther bool, err error)
}

// DatabaseReport describes the state of a node's comparisons.
type DatabaseReport struct {
	Pending   bool            // a first comparison is in progress
	RefusedBy string          // name of the process that keeps this newcomer from serving, if any
	Different []OtherDatabase // of live processes
	Err       error           // why this node's database failed in the latest comparison
}

// OtherDatabase names a process that has another database.
type OtherDatabase struct {
	Name      string
	Member    bool // it was admitted before the difference was found
	Unrelated bool // it serves without this region, and this node's seeds do not lead to it
}

// DatabaseWriter returns the name of a linked peer that could write to its database in their latest comparison, or "". While
// this node cannot write to its own, the comparisons are repeated every few seconds.
func (n *Node) DatabaseWriter() string {
	a := n.members.admission
	if a == nil {
		return ""
	}

	for start := range n.links.all() {
		if p, _ := a.roster.Get(start); p.Wrote {
			return p.Name
		}
	}
	return ""
}

// Databases reports how [Options.Database] compares with the databases of other nodes. A joining node should not become
// active while a comparison is pending or while it is refused.
func (n *Node) Databases() DatabaseReport {
	a := n.members.admission
	if a == nil {
		return DatabaseReport{}
	}
	report := DatabaseReport{Pending: a.pending()}
	_, report.RefusedBy = a.standing()
	members, _ := a.members()
	for _, d := range a.roster.Different(members) {
		report.Different = append(report.Different, OtherDatabase(d))
	}
	if len(members) > 0 { // otherwise no comparison would clear the error
		report.Err = a.roster.Err()
	}
	return report
}
