package cart

import (
	"cmp"
	"context"
	"slices"

	"cartd/cart/internal/audit"
)

// DefaultAuditRate is the default of [Options.AuditRate].
const DefaultAuditRate = audit.DefaultRate

// AuditPass is the progress or the result of one walk through all stored carts. Its Number is zero if there is none.
type AuditPass = audit.Pass

// AuditStatus is a node's view of the audit of its store.
type AuditStatus = audit.Status

// StartAudit begins a pass of the audit in place of any running one, and calls [Service.Recheck]. The coordinator runs the
// pass at the given number of carts a second, or at its own rate if that is zero.
func (s *Service) StartAudit(ctx context.Context, rate int) (AuditPass, error) {
	s.repair.CompareSoon()
	return s.auditor.Start(ctx, rate)
}

// Recheck makes this node compare its memory with the store, and look for a pass that another node has started, without
// waiting for its timers.
func (s *Service) Recheck() {
	s.repair.CompareSoon()
	s.auditor.Wake()
}

// Audit returns what this node last learned of the audit. Only the coordinator keeps that up to date by itself.
func (s *Service) Audit() AuditStatus { return s.auditor.Status() }

// RefreshAudit brings [Service.Audit] up to date from the store.
func (s *Service) RefreshAudit(ctx context.Context) error { return s.auditor.Refresh(ctx) }

func (s *Service) newAuditor(rate int) *audit.Auditor {
	return audit.New(audit.Options{
		Store:       s.env.Store.Store,
		Bookmarks:   s.env.Store.Store,
		Tasks:       s.env.Tasks,
		Clock:       s.env.Clock,
		Logger:      s.env.Log,
		Rate:        max(0, cmp.Or(rate, DefaultAuditRate)),
		Coordinates: s.env.Coordinates,
		Joined:      s.joined,
		Filling:     s.filling,
		Regions:     s.auditedRegions,
		Compare:     s.auditRegion,
		Review:      s.auditReview,
	})
}

// joined reports whether the audit need not wait for news of other nodes. With a change log, it asks the regions itself.
func (s *Service) joined() bool { return s.knowsCluster() || s.env.UsesLog() }

// auditedRegions returns the regions that the audit compares with. With a full index, repair compares all carts anyway.
func (s *Service) auditedRegions() []string {
	if !s.env.Mode.Clustered() || !s.env.UsesLog() {
		return nil
	}

	// The recalled regions are included so that the pass reports them as left out.
	regions := slices.Concat(s.env.Peers.RemoteRegions(), s.env.Peers.Recalled())
	slices.Sort(regions)
	return slices.Compact(regions)
}

// filling reports whether the pull is making progress in comparing all carts with a region.
func (s *Service) filling() bool {
	return slices.ContainsFunc(s.PullStatus(), func(p PullStatus) bool {
		_, reachable := s.env.Peers.Losses(p.Region)
		return p.FullPass && p.Err == nil && reachable
	})
}

func (s *Service) auditRegion(ctx context.Context, region string, r audit.Range, limit int) (audit.Compared, error) {
	c, err := s.puller.Compare(ctx, region, r.After, r.Last, limit, r.Stored)
	return audit.Compared{Last: c.Reached, Carts: c.Examined, Repaired: c.Pulled}, err
}

// stateCost is how many versions the store returns in the time that it takes to look up one state.
const stateCost = 3

func (s *Service) auditReview(ctx context.Context, r audit.Range) (audit.Reviewed, error) {
	result, err := s.customers.Audit(ctx, r.After, r.Last, r.Stored)
	return audit.Reviewed{Cost: stateCost * result.Read, Queued: result.Queued}, err
}
