package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"cartd/gossip/replication"
	"cartd/internal/ops/status"
)

func regionsCommand(environ []string) *cobra.Command {
	var c adminConfig
	forget := &cobra.Command{
		Use:   "forget NAME",
		Short: "Forget a region that is permanently lost",
		Long: "Declare that an unreachable region will not come back. Status and alerts stop reporting it, and nothing waits for it\n" +
			"any more. Run it on the machine of one node, which notifies the nodes of all regions. No cart is deleted. If the region\n" +
			"does come back, the nodes accept it again.\n\n" +
			"Exit with 1 if the region is unknown, if this or a neighboring region reaches it, or if no node accepts the command.",
		Args: usageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.load(cmd, environ); err != nil {
				return err
			}
			if err := forgetRegion(cmd.Context(), c.fetchStatuses(cmd.Context()), args[0]); err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s is forgotten; it will rejoin if it becomes reachable again\n", args[0])
			return err
		},
	}
	c.addressFlag(forget.Flags())
	cmd := parentCommand("regions", "Manage remote regions")
	cmd.AddCommand(forget)
	return cmd
}

// forgetRegion makes every node that knows the named region forget it. It fails if any node can still reach that
// region. Nodes that did not respond are skipped, because they may belong to the lost region.
func forgetRegion(ctx context.Context, readings []status.Reading, name string) error {
	up := status.Answers(readings)
	if len(up) == 0 {
		return status.Failures(readings)
	}
	var names, targets []string
	for _, r := range up {
		known := slices.Concat(r.Status.ForgottenRegions, r.Status.RecalledRegions)
		for _, other := range r.Status.Regions {
			if other.Region == name && other.Reachable {
				return fmt.Errorf("%s is still reachable from %s; stop its nodes first", name, r.Address)
			}
			known = append(known, other.Region)
		}
		names = append(names, known...)
		if slices.Contains(known, name) {
			targets = append(targets, r.Address)
		}
	}
	if len(targets) == 0 {
		forgotten, others := forgetUnlisted(ctx, up, name)
		if forgotten {
			return nil
		}
		unknown := fmt.Errorf("the nodes know no remote region named %s%s", name, didYouMean("", name, names))
		return others.qualify(unknown)
	}
	return forgetListed(ctx, targets, name)
}

// forgetListed sends the command to the nodes at addresses. Those on other machines learn of it from a node that accepts it.
func forgetListed(ctx context.Context, addresses []string, name string) error {
	var errs []error
	var others otherMachines
	forgotten := false
	for _, address := range addresses {
		switch err := forgetAt(ctx, address, name); {
		case err == nil:
			forgotten = true
		case errors.Is(err, errOtherMachine):
			others = append(others, address)
		default:
			errs = append(errs, fmt.Errorf("%s: %w", address, err))
		}
	}
	if !forgotten {
		errs = append(errs, others.advice())
	}
	return errors.Join(errs...)
}

// forgetUnlisted reports whether any node has forgotten a region that no status lists, and which nodes it could not ask. A
// restarted node that lacks --join-wan no longer lists a lost region, but still counts it for --durability.
func forgetUnlisted(ctx context.Context, up []status.Reading, name string) (forgotten bool, others otherMachines) {
	for _, r := range up {
		isRemote := r.Status.Node != nil && r.Status.Node.Region != name
		if !isRemote {
			continue
		}
		switch err := forgetAt(ctx, r.Address, name); {
		case err == nil:
			forgotten = true
		case errors.Is(err, errOtherMachine):
			others = append(others, r.Address)
		}
	}
	return forgotten, others
}

// reachableFrom starts a node's error for a region that only its neighbors reach. Their names follow.
var reachableFrom = replication.ErrReachable.Error() + " from "

func forgetAt(ctx context.Context, address, name string) error {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	code, body, err := sendCommand(ctx, http.MethodDelete, address, "/regions/"+url.PathEscape(name))
	switch {
	case err != nil, code == http.StatusNoContent:
		return err
	case strings.HasPrefix(string(body), reachableFrom):
		others := strings.TrimSpace(strings.TrimPrefix(string(body), reachableFrom))
		return fmt.Errorf("%s is still reachable from the region %q, which would undo this; repair the link, or stop its nodes first", name, others)
	}
	return fmt.Errorf("%d %q", code, strings.TrimSpace(string(body)))
}
