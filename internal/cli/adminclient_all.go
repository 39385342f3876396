package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"cartd/internal/ops/status"
)

// withPeers returns readings, followed by one for each other node that the responding nodes know in their regions.
func withPeers(ctx context.Context, readings []status.Reading) []status.Reading {
	answers := status.Answers(readings)
	known := make(map[string]bool) // by gossip address
	for _, r := range answers {
		if r.Status.Node != nil {
			known[status.ShortName(r.Status.Node.Name)] = true
		}
	}
	var found []*status.Reading
	add := func(name string) *status.Reading {
		address := status.ShortName(name)
		if known[address] {
			return nil
		}
		known[address] = true
		found = append(found, &status.Reading{Address: address})
		return found[len(found)-1]
	}
	var fetches sync.WaitGroup
	for _, via := range answers {
		for _, m := range linkedFirst(via.Status) {
			if r := add(m.Name); r != nil {
				fetches.Go(func() { r.Status, r.Raw, r.Err = fetchPeerStatus(ctx, via.Address, m) })
			}
		}
	}
	for _, via := range answers {
		for _, l := range via.Status.Links {
			if l.Up || l.Draining {
				continue
			}
			if r := add(l.Peer); r != nil {
				r.Err = fmt.Errorf("%s: the node was lost", r.Address)
			}
		}
	}
	fetches.Wait()
	slices.SortFunc(found, func(a, b *status.Reading) int { return cmp.Compare(a.Address, b.Address) })
	for _, r := range found {
		readings = append(readings, *r)
	}
	return readings
}

// linkedFirst returns the members that a node knows, starting with those that it has a link to. After a quick restart,
// an address has two members for a few seconds, and only the linked one is alive.
func linkedFirst(doc *status.Document) []status.Member {
	var linked, others []status.Member
	for _, m := range doc.Members {
		if slices.ContainsFunc(doc.Links, func(l status.Link) bool { return l.Up && l.StartID == m.StartID }) {
			linked = append(linked, m)
		} else {
			others = append(others, m)
		}
	}
	return append(linked, others...)
}

// fetchPeerStatus reads the status of m through the admin listener at via. Older releases cannot relay a status, so for
// them it tries the same admin port at the host of m.
func fetchPeerStatus(ctx context.Context, via string, m status.Member) (*status.Document, []byte, error) {
	doc, raw, err := fetchDocument(ctx, via, statusPath+"/"+m.StartID)
	if errors.Is(err, errNoStatus) {
		host, _, _ := net.SplitHostPort(m.GossipAddress)
		_, port, _ := net.SplitHostPort(via)
		doc, raw, err = fetchDocument(ctx, net.JoinHostPort(host, port), statusPath)
		reached := err == nil && doc.Node != nil && doc.Node.StartID == m.StartID
		if !reached {
			err = errors.New("an older release cannot relay this node's status; list its admin address in --admin")
		}
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", status.ShortName(m.Name), err)
	}
	return doc, raw, nil
}
