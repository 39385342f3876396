package harness

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"cartd/internal/base/retry"
)

// FinishLogins repeats the logins that failed, as the API requires of a client, because such a merge may be half done.
// No visit may be in progress.
func (c *Crowd) FinishLogins(ctx context.Context, nodes []string) {
	c.t.Helper()
	_, failures := forEachShopper(c.shoppers, func(s *shopper) error {
		if !s.loggingIn {
			return nil
		}
		if o := s.perform(ctx, nodes, setupAttempts, s.logIn); o.Failure != "" {
			return fmt.Errorf("cannot log in: %s", o.Failure)
		}
		return nil
	})
	if len(failures) > 0 {
		c.t.Errorf("%d logins still fail:\n%s", len(failures), firstLines(failures))
	}
}

// Audit reads the cart of every shopper from one of the nodes, and fails the test unless it has each acknowledged add
// exactly once. A cart that differs is read again until patience has passed. where names the audit in the log. No visit
// may be in progress.
func (c *Crowd) Audit(ctx context.Context, where string, nodes []string, patience time.Duration) {
	c.t.Helper()
	check := func(s *shopper) error { return s.audit(ctx, c.nextNode(nodes)) }
	differing, findings := forEachShopper(c.shoppers, check)
	deadline := time.Now().Add(patience)
	for len(differing) > 0 && time.Now().Before(deadline) && retry.Sleep(ctx, 250*time.Millisecond) {
		differing, findings = forEachShopper(differing, check)
	}
	if len(findings) > 0 {
		c.t.Errorf("%s: the carts of %d of %d shoppers are wrong:\n%s", where, len(findings), len(c.shoppers), firstLines(findings))
	}
}

// audit compares the shopper's carts at a node with the shopper's history. It sends no context, which would make the
// node fetch missing changes.
func (s *shopper) audit(ctx context.Context, node string) error {
	hasGuestCart := s.guest.ID != ""
	if hasGuestCart && s.loggedIn {
		if _, err := s.request(ctx, http.StatusGone, "GET", node+s.guest.Path(), "", s.guest.As...); err != nil {
			return err
		}
	}
	path := OwnCart
	switch {
	case s.loggedIn:
	case hasGuestCart:
		path = s.guest.Path()
	default:
		return nil // the creation failed, so the shopper knows no cart
	}
	a, err := s.request(ctx, http.StatusOK, "GET", node+path, "", s.cart().As...)
	if err != nil {
		return err
	}
	return compareLines(s.lines, a.Quantities())
}

// compareLines returns an error unless a cart has one unit for each acknowledged add, at most one for each other add
// that was sent, and nothing else. sent maps the SKU of each add to whether it was acknowledged.
func compareLines(sent map[string]bool, cart Quantities) error {
	for sku, acknowledged := range sent {
		if acknowledged && cart[sku] == 0 {
			return fmt.Errorf("the add of %s is lost: the cart has %v", sku, cart)
		}
	}
	for sku, quantity := range cart {
		if _, wasSent := sent[sku]; !wasSent {
			return fmt.Errorf("%s was erased or never added: the cart has %v", sku, cart)
		}
		if quantity > 1 {
			return fmt.Errorf("the add of %s is doubled: the cart has %v", sku, cart)
		}
	}
	return nil
}

// forEachShopper calls do concurrently. It returns the shoppers for which do failed, and a message for each.
func forEachShopper(shoppers []*shopper, do func(*shopper) error) (failed []*shopper, messages []string) {
	errs := make([]error, len(shoppers))
	var group errgroup.Group
	group.SetLimit(crowdWorkers)
	for i, s := range shoppers {
		group.Go(func() error {
			errs[i] = do(s)
			return nil
		})
	}
	_ = group.Wait() // the errors are in errs
	for i, err := range errs {
		if err != nil {
			failed = append(failed, shoppers[i])
			messages = append(messages, fmt.Sprintf("%v: %v", shoppers[i], err))
		}
	}
	return failed, messages
}

// firstLines joins the first few messages of a list that may have thousands.
func firstLines(messages []string) string {
	return strings.Join(messages[:min(len(messages), 10)], "\n")
}
